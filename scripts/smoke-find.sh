#!/usr/bin/env bash
# Search and thumbnails on a single node, through the command line, the web API and a link.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
source scripts/server.sh
source scripts/people.sh
export XDG_CONFIG_HOME=$work/config
# A backup is a copy of the metadata, names included.
export CLOUDSYNC_GC__BACKUPS=$work/backups
start --web 127.0.0.1:0 || exit 1
web=$(sed -n 's|^In a browser: http://||p' "$work/up.out")
api=http://$web/api/v1

# soon COMMAND…: repeats a command until it succeeds, because the index follows changes in the background.
soon() {
    local deadline=$((SECONDS + 20))
    until "$@" >"$work/soon.out" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { cat "$work/soon.out"; return 1; }
        sleep 0.05
    done
}

# finds NAME PATHS ARGUMENT…: succeeds if the user's search finds exactly these paths, given in sorted order.
finds() {
    local name=$1 want=$2 got
    shift 2
    as "$name" find "$@" >"$work/found" || return
    got=$(grep -o '^/[^ ]*' "$work/found" | LC_ALL=C sort | paste -sd' ')
    [ "$got" = "$want" ] || { echo "found \"$got\" instead of \"$want\""; return 1; }
}

jobs_hold() { cloudsync -o json admin jobs "${@:2}" >"$work/jobs.json" && holds "$work/jobs.json" "$1"; }
token() { sed -n 's/^token = "\(.*\)"/\1/p' "$work/$1.cred"; }
request() { curl -s -H "Authorization: Bearer $(token "$1")" "${@:3}" "$api/$2"; }
measure() { "$@" | scripts/pictures.py; }

for name in ann bob; do
    create $name && signs_in $name >"$work/out" 2>&1 || exit 1
done
tree=$work/tree
mkdir -p "$tree"/{office,languages,team,photos}
echo "The quarterly budget covers the lighthouse repairs." >"$tree/office/AnnualReport.md"
echo "Repairs of the lighthouse are covered by insurance." >"$tree/office/minutes.txt"
printf 'an \033[2J alarming \302\233 escape\n/forged\n' >"$tree/office/terminal.txt"
head -c 300000 /dev/urandom >"$tree/office/backup.zip"
touch -d 2019-05-05 "$tree/office/backup.zip"
echo "Die Größe der Häuser überrascht." >"$tree/languages/de.txt"
echo "Le café près de l'hôtel est fermé." >"$tree/languages/fr.txt"
echo "Библиотека открыта до вечера." >"$tree/languages/ru.txt"
echo "我们明天在北京大学图书馆见面。" >"$tree/languages/zh.txt"
echo "来週の会議は東京駅の近くで行います。" >"$tree/languages/ja.txt"
echo "The zeppelin leaves at dawn." >"$tree/team/itinerary.txt"
scripts/pictures.py 1200 900 >"$tree/photos/IMG_2024-07.png"
head -c 60 "$tree/photos/IMG_2024-07.png" >"$tree/photos/broken.png"
check "ann stores her files" as ann put "$tree" /
check "a new name is found" soon finds ann /office/minutes.txt minutes
check "new text is found" soon finds ann /team/itinerary.txt zeppelin
check "indexing finishes" soon says '"indexing_percent":null' as ann -o json find

check "a name is found by a prefix" finds ann /team/itinerary.txt --names itin
check "a name is found by a substring" finds ann /team/itinerary.txt --names nerar
check "a name is found despite a typo" finds ann /team/itinerary.txt --names itinarary
check "a word inside camelCase is found" finds ann /office/AnnualReport.md --names report
check "the parts of IMG_2024-07 are found" finds ann /photos/IMG_2024-07.png img 07
check "so is the whole name" finds ann /photos/IMG_2024-07.png IMG_2024-07
check "a folder is found" finds ann /languages/ languages
check "--names ignores text" finds ann "" --names lighthouse
check "--text ignores names" finds ann "" --text minutes

check "all words must match" finds ann /office/minutes.txt lighthouse insurance
check "a phrase must be adjacent" finds ann /office/AnnualReport.md '"lighthouse repairs"'
check "the match is marked in its snippet" says "quarterly «budget» covers" as ann find budget
check "German is found in any case" finds ann /languages/de.txt HÄUSER
check "French is found without accents" finds ann /languages/fr.txt cafe hotel
check "Russian is found" finds ann /languages/ru.txt библиотека
check "Chinese is found" finds ann /languages/zh.txt 图书馆
check "Japanese is found" finds ann /languages/ja.txt 東京駅
is_harmless() { as ann find alarming >"$work/out" && [ "$(wc -l <"$work/out")" = 2 ] && ! LC_ALL=C grep -qP '\x1b|\x9b' "$work/out"; }
check "a file's text cannot control the terminal" is_harmless

check "filter by folder" finds ann "" lighthouse --in /team
check "filter by kind" finds ann "/office/backup.zip /photos/IMG_2024-07.png /photos/broken.png" --kind image --kind archive
check "filter by size" finds ann /office/backup.zip --larger 200kB --smaller 400kB
check "filter by day" finds ann /office/backup.zip --after 2019-05-05 --before 2019-05-06
check "filter by age" finds ann "" backup --after 7d
check "a truncated result says that there may be more" says "there may be more" as ann find lighthouse --limit 1
check "a missing folder is reported" says "there is no folder /nowhere" as ann find x --in /nowhere
check "a bad date is a usage error" exits 2 as ann find --after yesterday

check "ann renames a folder" as ann mv /office /bureau
check "its files are found at their new path at once" finds ann /bureau/minutes.txt insurance
check "the folder is found by its new name" soon finds ann /bureau/ --names bureau
check "she deletes it" as ann rm -r /bureau
check "its files are gone at once" finds ann "" insurance
check "she restores it" as ann restore /bureau
check "its files are found again" soon finds ann /bureau/minutes.txt insurance
check "she replaces a file's text" as ann put - /bureau/minutes.txt <<<"The harbour needs dredging."
check "the new text is found" soon finds ann /bureau/minutes.txt dredging
check "the old text is not" finds ann "" insurance

check "bob finds nothing of ann's" finds bob "" zeppelin
check "ann shares a folder with him" as ann share /team bob
check "he finds its text without mounting it" soon finds bob /itinerary.txt zeppelin
check "he still finds nothing outside it" finds bob "" lighthouse
check "ann finds it at its usual path" soon finds ann /team/itinerary.txt zeppelin --shared
check "it is no longer private" finds ann "" zeppelin --private
check "filter by owner" finds bob /itinerary.txt zeppelin --owner ann
check "bob does not own it" finds bob "" zeppelin --owner bob
check "he finds it through the API too" says '"path":"/itinerary.txt"' request bob "search?q=zeppelin"
check "ann revokes his access" as ann unshare /team bob
check "he immediately stops finding the text" finds bob "" zeppelin
check "and the name" finds bob "" itinerary

photo="thumbnail?path=/photos/IMG_2024-07.png"
check "the API serves a thumbnail" says 256x192 measure request ann "$photo"
check "and a larger rendering" says 1024x768 measure request ann "$photo&size=1024"
check "the listing has a placeholder" soon says '"width":1200,"height":900' request ann "entries?path=/photos"
check "a broken picture has none" says '"code":"not_found"' request ann "thumbnail?path=/photos/broken.png"
check "it is listed with its reason" soon jobs_hold 'any(job["name"] == "broken.png" and job["reason"] for job in v["nodes"][0]["failures"])'
check "the table shows it" says broken.png cloudsync admin jobs
check "it can be retried" jobs_hold 'v["nodes"][0]["answered"]' --retry
check "it fails again" soon jobs_hold 'v["nodes"][0]["failed"] == 1'
check "users cannot see the jobs" exits 1 as ann admin jobs
request ann links --json '{"path": "/photos", "role": "viewer"}' >"$work/link.json"
link=$api/link/$(value "$work/link.json" 'v["url"].rsplit("/", 1)[1]')
check "a link serves the thumbnail" soon says 256x192 measure curl -s "$link/thumbnail?path=/IMG_2024-07.png"
check "a link cannot search" says '"code":"not_found"' curl -s "$link/search?q=lighthouse"

check "the metadata is backed up" cloudsync admin backup create "$work/backups"
check "the server stops" stop TERM 0
# grep exits with 1 only if it has read everything and found nothing.
check "the index is on disk" test -d "$work/data/search/index"
check "no word is stored in plain text" exits 1 grep -rliaE 'lighthouse|zeppelin|dredging|图书' "$work/data" "$work/backups"
check "names are in plain text only in the metadata" exits 1 grep -rliaE --exclude-dir=meta 'itinerary|annualreport' "$work/data"
check "the server starts again" start --web "$web"
check "text is still found" soon finds ann /bureau/minutes.txt dredging
check "thumbnails are still served" soon says 256x192 measure request ann "$photo"
check "ann stores one more file" as ann put - /late.txt <<<"A belated postcard."
check "the server is killed" stop KILL 137
check "the server starts once more" start
check "the last file is found" soon finds ann /late.txt postcard

stop TERM 0
start --web "$web" --no-search || exit 1
check "with search off, find says so" says search.enabled as ann find postcard
check "and pictures are still listed" says IMG_2024-07.png request ann "entries?path=/photos"
stop TERM 0
print_totals
