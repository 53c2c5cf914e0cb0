"""Finds the files and programs that an end-to-end test depends on, by reading it and what it imports.

It depends on every file of the project except Rust sources, the web app, the benchmarks, the manual and other tests.
Those count if it imports them, or names them as `ROOT / "path"`.
"""

import ast
import functools
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from suite.inputs import below

ONLY_IF_NAMED = re.compile(r".*\.(rs|md)|(apps/web|bench|docs)/.*|tests/e2e/test_\w+\.py")
IMPORT_ROOTS = ("tests/e2e/", "")
FIXTURES = "tests/e2e/conftest.py"


@dataclass
class Mentions:
    modules: set[str] = field(default_factory=set)
    paths: set[str] = field(default_factory=set)
    programs: set[str] = field(default_factory=set)


def always_read(sources: Sequence[str]) -> list[str]:
    return [name for name in sources if not ONLY_IF_NAMED.fullmatch(name)]


def needs(sources: Sequence[str], file: str, test: str) -> tuple[list[str], set[str]]:
    """The further files that a test function reads, and the programs that it names as `binary("name")`."""
    found, pending = Mentions(), {file, FIXTURES}
    while pending:
        module = pending.pop()
        found.modules.add(module)
        by_test = _mentions(Path(module).absolute())
        for mentions in (by_test[name] for name in ("", test) if name in by_test):
            pending |= mentions.modules - found.modules
            found.paths |= mentions.paths
            found.programs |= mentions.programs
    # A script may read anything.
    named = list(sources) if below(found.paths, "tools/") else below(sources, *found.paths)
    return [*found.modules, *named], found.programs


@functools.cache
def _mentions(file: Path) -> dict[str, Mentions]:
    """By test function. Those of all other code have the empty name."""
    found: dict[str, Mentions] = {}
    for statement in ast.parse(file.read_text()).body:
        name = statement.name if isinstance(statement, ast.FunctionDef) else ""
        mentions = found.setdefault(name if name.startswith("test_") else "", Mentions())
        for node in ast.walk(statement):
            match node:
                case ast.Import(names):
                    mentions.modules.update(_files_of([alias.name for alias in names]))
                case ast.ImportFrom(str(module), names):
                    mentions.modules.update(_files_of([module, *(f"{module}.{alias.name}" for alias in names)]))
                case ast.BinOp(ast.Name("ROOT"), ast.Div(), right):
                    mentions.paths.add(_known_start(right))
                case ast.Call(ast.Name("binary"), [ast.Constant(str(program))]):
                    mentions.programs.add(program)
    return found


def _known_start(path: ast.expr) -> str:
    match path:
        case ast.Constant(str(text)) | ast.JoinedStr([ast.Constant(str(text)), *_]):
            return text
    return ""


def _files_of(modules: Sequence[str]) -> Iterator[str]:
    stems = (root + module.replace(".", "/") for root in IMPORT_ROOTS for module in modules)
    return (stem + end for stem in stems for end in (".py", "/__init__.py") if Path(stem + end).exists())
