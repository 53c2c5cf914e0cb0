"""Every command, and every route that changes anything, is a step or is listed here with the reason why not."""

import json
import re

from harness.programs import ROOT, Program
from harness.web_api import BASE

# By reason. Entries end at a comma or a line's end, and `a b|c` stands for `a b` and `a c`.
EXEMPT = {
    "It is a part of a step, or of a run's preparation": """
        mount, sync daemon|resume|status, key create, group create, admin namespace create, admin user confirm|create
        POST /app-passwords|/invitations|/live|/password|/session|/shares, PATCH /uploads/{id}
    """,
    "It changes nothing in the cluster": """
        cat, completions, doctor, du, export, extract, find, get, history, locks, ls, man, shared, stat, top, version
        watch, whoami, access explain|list|reach|who, alarm list, group list|members, key list, link list|log
        device list|waiting
        policy preview|show, support bundle, sync conflicts|list|why, sync menu copy-link|history, token list
        trash list, webhook list, admin audit|jobs|plan|verify, admin archive audit|points|report|status|verify
        admin audit verify, admin backup list|verify, admin bloom|cluster|directory|gc|heal status, admin gc explain
        admin cert|disk|hold|key|link|lost|namespace|node|region|service|slot|team|tenant|token|user list
        admin layout plan|show, admin meta compare, admin protection show|usage, admin region lag|stranded
        admin rules|slot|user show, admin service keys, admin user guests
        POST /moves/preview|/organisation/rules/preview|/photos/stored|/rewinds/preview|/sizes|/zip
    """,
    "It runs the machines, on which no reader's rights depend": """
        edge, init, join, node, renew, up, dev cluster down|env|exec|kill|leader|link|restart|route|status|up
        admin archive drill|end-rehearsal|off|set, admin backup create, admin cert issue|recover|revoke
        admin cluster grow, admin disk adopt|remove-lost|scrub, admin gc pause|resume|start
        admin key change-unlock|destroy|rotate, admin layout apply|revert, admin meta forget|recover|skip
        admin layout stage automatic|drain|manual|replace|use, admin node readdress|remove, admin tenant create
        admin region add|evacuate|move|policy|remove|resume, admin slot balance|cancel|move, POST /cluster/jobs/retry
    """,
    "It decides how somebody signs in, and not what they reach": """
        logout, passwd, codes off|on, device remove, key expire|rotate, token create|revoke, admin token create|revoke
        admin service create|key, admin user invite|link|rename|reset|reset-codes|secure|welcome
        POST /approvals|/approvals/{code}|/codes|/codes/end|/codes/new|/email/confirm|/email/send|/keys|/tokens
        POST /link/{token}|/organisation/services|/organisation/services/{login}/keys|/password/forgot|/password/reset
        DELETE /devices|/devices/{id}|/session
    """,
    "It touches no file's bytes and nobody's access": """
        ln, lock, unlock, pin, unpin, alarm dismiss, group rename, sync app|limit|pause|quit, admin user quota
        sync menu install|lock|remove|unlock, admin hold lift|set, admin protection audit-reads|release|window
        POST /changes pin, POST /folders|/groups|/inbox|/locks|/marks|/profile|/shared/seen, PUT /push
        DELETE /alarms/{device}|/locks|/mentions|/push, admin team rename, PATCH /organisation/teams/{login}
    """,
    "It takes a whole cluster back in time, which a run's history cannot follow": """
        admin archive get|recover|restore, admin backup restore
    """,
    "Not joined yet: changes of owner, hand-overs, erasure and imports, which lose track of files": """
        access give, admin import, admin namespace owner, admin user erase|hand-over|import
        POST /organisation/import|/organisation/people/{login}
    """,
    "Not joined yet: retention and unfinished uploads, which discard data": """
        policy set, uploads, DELETE /unfinished|/uploads/{id}, POST /uploads/{id}/copy
    """,
    "Not joined yet: comments, live documents and webhooks, which nobody reads in a run": """
        webhook create|remove, POST /collab/{id}|/comments/{id}|/hooks, PATCH /comments/{id}/{comment}
        DELETE /comments/{id}/{comment}|/hooks/{id}
    """,
    "Not joined yet: administrators' acts on accounts, groups, links and namespaces": """
        group delete, admin break-glass, admin directory allow-removals|scim-token|sync, admin link remove
        admin namespace delete|split|undelete, admin rules set, admin user delete|disable|enable|export|promote
        POST /accounts|/accounts/{login}|/organisation/directory|/organisation/teams, PUT /organisation/rules
        DELETE /groups/{name}
    """,
    "Not joined yet: changing a link, and syncing a part of one's files": """
        link resume, PATCH /links/{id}, sync add|exclude|include|remove, sync menu copy-public-link
    """,
}


def expand(entry: str) -> list[str]:
    names = [""]
    for word in entry.split():
        names = [f"{name} {choice}".strip() for name in names for choice in word.split("|")]
    return names


def exempt() -> list[str]:
    entries = (entry for table in EXEMPT.values() for entry in re.split("[,\n]", table) if entry.strip())
    return [name for entry in entries for name in expand(entry)]


def commands(cloudsync: Program) -> set[str]:
    """Those without subcommands, and those that also run without one."""
    pairs = re.findall(r"(?m)^ +cloudsync(\S*),(\S+)\)$", cloudsync("completions", "bash").text)
    found = {(*parent.split("__subcmd__")[1:], name) for parent, name in pairs}
    groups = {words[:-1] for words in found} - {("admin", "audit"), ("shared",), ("sync",)}
    return {" ".join(words) for words in found - groups if "help" not in words}


def routes() -> set[str]:
    """Each operation of `POST /changes` counts by itself."""
    api = json.loads((ROOT / "server/api/openapi.json").read_text())
    changing = ("post", "put", "patch", "delete")
    found = {
        f"{verb.upper()} {path.removeprefix(BASE)}"
        for path, verbs in api["paths"].items()
        for verb in changing
        if verb in verbs
    }
    changes = api["components"]["schemas"]["Change"]["oneOf"]
    return found - {"POST /changes"} | {f"POST /changes {change['properties']['op']['enum'][0]}" for change in changes}
