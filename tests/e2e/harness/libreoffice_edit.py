"""Appends text to a document in a running LibreOffice, and saves it when standard input ends. Needs Debian's Python.

libreoffice_edit.py PORT URL LOGIN PASSWORD TEXT
"""

# mypy: ignore-errors
import sys

import uno


def main() -> None:
    port, url, login, password, text = sys.argv[1:]
    local = uno.getComponentContext()
    resolver = local.ServiceManager.createInstance("com.sun.star.bridge.UnoUrlResolver")
    context = resolver.resolve(f"uno:socket,host=127.0.0.1,port={port};urp;StarOffice.ComponentContext")
    passwords, handler, desktop = (
        context.ServiceManager.createInstanceWithContext(f"com.sun.star.{name}", context)
        for name in ("task.PasswordContainer", "task.InteractionHandler", "frame.Desktop")
    )
    passwords.add(url, login, (password,), handler)
    options = [("InteractionHandler", handler), ("FilterName", "Text"), ("Hidden", True)]
    values = [uno.createUnoStruct("com.sun.star.beans.PropertyValue", name, 0, value, 0) for name, value in options]
    document = desktop.loadComponentFromURL(url, "_blank", 0, values)
    print("opened")
    sys.stdin.read()
    document.Text.End.String = text
    document.store()
    document.close(True)


if __name__ == "__main__":
    main()
