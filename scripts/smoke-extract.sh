#!/usr/bin/env bash
# Runs the real binary as its own sandboxed worker, with each external program. server/extract/tests/sandbox.rs tests the
# confinement.
set -uo pipefail
cd "$(dirname "$0")/.."
source scripts/checks.sh
bin=$(realpath "$(tools/binary.sh)") || exit 1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

printf '<meta charset=latin1><p>Gr\xfc\xdfe' >page.html
cat >page.pdf <<'PDF'
%PDF-1.4
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Count 1/Kids[3 0 R]>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/Contents 4 0 R/MediaBox[0 0 200 100]
/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>endobj
4 0 obj<</Length 33>>stream
BT /F 8 Tf 5 5 Td (Invoice) Tj ET
endstream endobj
trailer<</Root 1 0 R>>
PDF
ffmpeg -v error -f lavfi -i testsrc=640x360:d=1 film.mp4 -frames:v 1 photo.jpg && heif-enc -o photo.heic photo.jpg >/dev/null || exit 1
# 1,100 MB of spaces, in a file that claims one byte.
python3 - >bomb.svgz <<'PYTHON'
import sys, zlib
packer = zlib.compressobj(1, wbits=31)
first, other = (packer.compress(b" " * 10**6) + packer.flush(zlib.Z_FULL_FLUSH) for _ in range(2))
sys.stdout.buffer.write(first + other * 1099 + b"\1\0\0\0")
PYTHON

check "HTML has text" says Grüße "$bin" extract page.html
check "a PDF has text" says Invoice "$bin" extract page.pdf
check "and a thumbnail" says "512 x 256" "$bin" extract --thumbnail 256 page.pdf
for file in photo.jpg photo.heic film.mp4; do
    check "$file has a thumbnail" says "640 x 360" "$bin" extract --thumbnail 256 --save . "$file"
    check "of the size asked for" says 256,144 ffprobe -v error -show_entries stream=width,height -of csv=p=0 "$file.jpeg"
done
check "a decompression bomb stops at the memory limit" says "bomb.svgz: damaged" "$bin" extract --thumbnail 256 bomb.svgz
check "and the next file is not affected" says "640 x 360" "$bin" extract --thumbnail 256 bomb.svgz photo.jpg
check "a failure sets the exit code" exits 1 "$bin" extract film.mp4
print_totals
