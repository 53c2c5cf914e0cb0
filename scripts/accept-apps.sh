#!/usr/bin/env bash
# Real programs work in a mounted and in a synced folder while a second device watches. Afterwards both devices have the
# same files, there is no conflict, and no file has more versions than it had saves.
#
# Usage: scripts/accept-apps.sh [mount] [sync]      ROUNDS sets the amount of work (default 20).
# Needs vim, LibreOffice Writer, git, gcc, make, Chromium and FUSE.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/private-network.sh
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
source scripts/devices.sh
source scripts/mounts.sh
for program in vim soffice git gcc make chromium fusermount3; do
    command -v "$program" >/dev/null || { echo "$program is not installed"; exit 1; }
done
site=
trap 'end_daemons; end_mounts; [ -z "$site" ] || kill "$site"; finish' EXIT
export XDG_CONFIG_HOME=$work/config GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
# Keeps the programs away from the desktop's services.
export DBUS_SYSTEM_BUS_ADDRESS=unix:path=$work/no-bus DBUS_SESSION_BUS_ADDRESS=unix:path=$work/no-bus
rounds=${ROUNDS:-20}
wait_seconds=60

# Each program works in $here, and the second device shows it in $there. saved PATH [COUNT] counts saves.
saved() { for _ in $(seq "${2:-1}"); do echo "$1"; done >>"$work/saves"; }
arrives() { soon cmp "$here/$1" "$there/$1"; }

# Alternates between renaming the file to a backup and overwriting it in place. Each session also saves without a change.
edit_with_vim() {
    local round copy=(yes no)
    for round in $(seq "$rounds"); do
        vim -u NONE -i NONE -N -e -s --cmd "set swapfile updatecount=1 directory=. writebackup backupdir=. backupskip=" \
            --cmd "set backupcopy=${copy[round % 2]}" -c "call append('\$', 'line $round')" -c write -c 'sleep 300m' \
            -c write -c quit "$here/notes.txt" </dev/null || return
        saved notes.txt
        arrives notes.txt || return
    done
}

office() { soffice "-env:UserInstallation=file://$work/office" --headless --norestore "$@"; }

# A macro keeps the document open, and types and saves repeatedly.
edit_with_office() {
    echo "A report." >"$work/report.txt"
    office --convert-to odt --outdir "$here" "$work/report.txt" && arrives report.odt || return
    cat >"$work/office/user/basic/Standard/Module1.xba" <<BASIC
<?xml version="1.0" encoding="UTF-8"?>
<script:module xmlns:script="http://openoffice.org/2000/script" script:name="Module1" script:language="StarBasic">
Sub Edit
    document = StarDesktop.loadComponentFromURL("file://$here/report.odt", "_blank", 0, Array())
    For number = 1 To $rounds
        document.Text.insertString(document.Text.End, " Sentence " + CStr(number) + ".", False)
        document.store()
        Wait 1000
    Next
    document.close(True)
End Sub
</script:module>
BASIC
    office macro:///Standard.Module1.Edit && arrives report.odt || return
    saved report.odt $((rounds + 1))
    python3 -c 'import sys, zipfile; print(zipfile.ZipFile(sys.argv[1]).read("content.xml"))' "$there/report.odt" |
        grep -qF "Sentence $rounds."
}

# Every command counts as one save of each file in .git.
in_git() {
    saved 'code/.git/*'
    git -C "$here/code" -c user.name=Test -c user.email=test@localhost "$@"
}

# Commits on branches, merges, and builds after each merge.
develop() {
    local round
    mkdir "$here/code" && in_git init -q -b main || return
    printf 'program: $(patsubst %%.c,%%.o,$(wildcard *.c))\n\t$(CC) -o $@ $^\n' >"$here/code/Makefile"
    printf '*.o\nprogram\n' >"$here/code/.gitignore"
    in_git add -A && in_git commit -qm start || return
    for round in $(seq "$rounds"); do
        in_git checkout -qb "topic$round" || return
        echo "int part$round(void) { return $round; }" >"$here/code/part$round.c"
        printf '#include <stdio.h>\nint part%s(void);\nint main(void) { printf("round %%d\\n", part%s()); }\n' \
            "$round" "$round" >"$here/code/main.c"
        in_git add -A && in_git commit -qm "round $round" && in_git checkout -q main || return
        in_git merge -q --no-ff -m merge "topic$round" && in_git branch -qd "topic$round" || return
        make -s -C "$here/code" && says "round $round" "$here/code/program" || return
        # The editor, the checkout and the merge each write the sources.
        saved code/main.c 3 && saved "code/part$round.c" 2 && saved code/main.o && saved code/program
        ((round % 5)) || { in_git gc -q && arrives code/program; } || return
    done
}

download() {
    local name browser flags=(--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking
        --disable-component-update --disable-sync --remote-debugging-port=0)
    [ "$(id -u)" -ne 0 ] || flags+=(--no-sandbox)
    rm -rf "$work/browser" && mkdir -p "$work/browser/Default" "$here/downloads"
    printf '{"download": {"default_directory": "%s"}, "profile": {"default_content_setting_values": {"automatic_downloads": 1}}}' \
        "$here/downloads" >"$work/browser/Default/Preferences"
    chromium "${flags[@]}" --user-data-dir="$work/browser" "$(cat "$work/site")" &
    browser=$!
    for name in $(seq "$rounds"); do soon cmp "$work/download" "$there/downloads/$name.zip" || { name=; break; }; done
    kill "$browser" && wait "$browser"
    [ -n "$name" ]
}

# Working files, such as a backup that an editor keeps, would show up as a difference.
equal() { diff -r --no-dereference -x .cloudsync "$here" "$there"; }
no_conflicts() { as "$1" -o json sync conflicts >"$work/conflicts.json" && holds "$work/conflicts.json" 'v == []'; }
versions_fit() { as "$1" -o json watch --after 0 --once "/$2" | python3 scripts/apps.py versions "$work/saves" "/$2/"; }

# use MODE: runs all programs on the device MODE-a, and checks the result on MODE-b.
use() {
    local mode=$1
    here=$work/$mode-a there=$work/$mode-b
    : >"$work/saves"
    check "$mode: vim saves $rounds times" edit_with_vim
    check "$mode: LibreOffice saves $rounds times" edit_with_office
    check "$mode: git merges and make builds $rounds times" develop
    check "$mode: Chromium downloads $rounds files" download
    [ "$mode" = mount ] || check "$mode: both devices settle" settles sync-a sync-b sync-a
    check "$mode: both devices have the same files" soon equal
    check "$mode: the repository is intact on the second device" git -C "$there/code" fsck --strict
    check "$mode: the program runs there" says "round $rounds" "$there/code/program"
    check "$mode: there is no conflict" no_conflicts "$mode-b"
    check "$mode: no file has more versions than saves, and documents keep their history" versions_fit "$mode-b" "$mode"
    tail -1 "$check_output" | sed 's/^/      /'
}

start >"$work/start.out" 2>&1 || { cat "$work/start.out"; exit 1; }
create ann
head -c 1500000 /dev/urandom >"$work/download"
python3 scripts/apps.py site "$work/download" "$rounds" >"$work/site" &
site=$!
[ $# -gt 0 ] || set -- mount sync
for mode in "$@"; do
    { joins "$mode-a" ann && joins "$mode-b" ann && as "$mode-a" mkdir "/$mode"; } >/dev/null 2>&1 || exit 1
    for device in "$mode-a" "$mode-b"; do
        case $mode in
        mount) mount_at "$device" /mount --credentials "$work/$device.cred" ;;
        sync) launch "$device" "$work/$device" /sync ;;
        *) false ;;
        esac || { echo "cannot start $mode"; exit 1; }
    done
    use "$mode"
    for device in "$mode-a" "$mode-b"; do
        if [ "$mode" = mount ]; then end_mount "$device" TERM 0; else quits "$device"; fi || failed=$((failed + 1))
    done
done
print_totals
