#!/usr/bin/env bash
# Installs the tools that cargo cannot fetch. Needs no network if they are already present.
#
#   tools/setup.sh               the build tools
#   tools/setup.sh clients       also the test clients
#   tools/setup.sh chaos         also what injects faults
#   tools/setup.sh slow          also the programs and file systems of the slow tests
#   tools/setup.sh acceptance    also the programs of the acceptance tests
#   tools/setup.sh windows       also what builds that desktop package; or macos, linux-arm64, linux-x86_64
set -euo pipefail

say() { echo "setup: $*" >&2; }

missing=()
command -v cc >/dev/null || missing+=(gcc)
command -v c++ >/dev/null || missing+=(g++)
command -v make >/dev/null || missing+=(make)
if [ "${1:-}" = acceptance ]; then
    command -v nextcloud >/dev/null || missing+=(nextcloud-desktop xvfb)
    for program in debootstrap lintian s3fs; do
        command -v "$program" >/dev/null || missing+=("$program")
    done
fi
if [ "${1:-}" = slow ] || [ "${1:-}" = acceptance ]; then
    for pair in bindfs:bindfs cadaver:cadaver git:git jq:jq lowriter:libreoffice-writer mkfs.exfat:exfatprogs mkfs.ext4:e2fsprogs \
        mkfs.xfs:xfsprogs mount.exfat-fuse:exfat-fuse nft:nftables ntfs-3g:ntfs-3g qemu-aarch64:qemu-user strace:strace \
        localc:libreoffice-calc loimpress:libreoffice-impress mount.davfs:davfs2 nextcloudcmd:nextcloud-desktop-cmd \
        dbus-daemon:dbus-daemon dbus-monitor:dbus-bin gdbus:libglib2.0-bin sqlite3:sqlite3 tinyproxy:tinyproxy-bin vim:vim \
        pebble:pebble WebKitWebDriver:webkit2gtk-driver Xvfb:xvfb zstd:zstd; do
        PATH=$PATH:/usr/sbin:/sbin command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}")
    done
    command -v ldapmodify >/dev/null || missing+=(ldap-utils)
    PATH=$PATH:/usr/sbin command -v slapd >/dev/null || missing+=(slapd)
    [ -d /usr/share/samba/setup ] || missing+=(samba samba-ad-provision samba-dsdb-modules samba-vfs-modules)
    /usr/bin/python3 -c 'import uno' 2>/dev/null || missing+=(python3-uno)
    command -v firefox-esr >/dev/null || command -v firefox >/dev/null || missing+=(firefox-esr)
    command -v wine >/dev/null || missing+=(wine wine64)
fi
case ${1:-} in
chaos)
    PATH=$PATH:/usr/sbin:/sbin command -v mkfs.ext4 >/dev/null || missing+=(e2fsprogs)
    command -v ip >/dev/null || missing+=(iproute2)
    compgen -G '/usr/lib/*/faketime' >/dev/null || missing+=(libfaketime)
    ;;
windows)
    command -v x86_64-w64-mingw32-gcc >/dev/null || missing+=(gcc-mingw-w64-x86-64-win32)
    command -v wixl >/dev/null || missing+=(wixl)
    command -v msibuild >/dev/null || missing+=(msitools)
    ;;
linux-arm64) command -v aarch64-linux-gnu-gcc >/dev/null || missing+=(gcc-aarch64-linux-gnu libc6-dev-arm64-cross) ;;
linux-x86_64) command -v x86_64-linux-gnu-gcc >/dev/null || missing+=(gcc-x86-64-linux-gnu libc6-dev-amd64-cross) ;;
esac
if [[ ${1:-} =~ ^(clients|slow|acceptance)$ ]]; then
    for client in litmus openssl rclone restic s3cmd; do
        command -v "$client" >/dev/null || missing+=("$client")
    done
    command -v ip >/dev/null || missing+=(iproute2)
    command -v fusermount3 >/dev/null || missing+=(fuse3)
    command -v unzip >/dev/null || missing+=(unzip)
    command -v curl >/dev/null || missing+=(curl)
    command -v valgrind >/dev/null || missing+=(valgrind)
    command -v pdftotext >/dev/null || missing+=(poppler-utils)
    command -v heif-convert >/dev/null || missing+=(libheif-examples)
    command -v tiff2rgba >/dev/null || missing+=(libtiff-tools)
    command -v tesseract >/dev/null || missing+=(tesseract-ocr)
    command -v ffmpeg >/dev/null || missing+=(ffmpeg)
    command -v chromium >/dev/null || [ -n "${CLOUDSYNC_BROWSER:-}" ] || missing+=(chromium)
fi
# Tools without a system package, including Node.js, are installed through Python.
python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv)

if [ ${#missing[@]} -gt 0 ]; then
    if ! command -v apt-get >/dev/null; then
        say "missing: ${missing[*]} (Debian's names). Install them with this system's package manager, then try again."
        exit 1
    fi
    as_root=()
    if [ "$(id -u)" -ne 0 ]; then
        command -v sudo >/dev/null || { say "missing: ${missing[*]}. Run as root: apt-get install ${missing[*]}"; exit 1; }
        as_root=(sudo)
    fi
    say "installing ${missing[*]}"
    export DEBIAN_FRONTEND=noninteractive
    # The tests start their own servers. Debian would start its own at once, and at every boot, on all addresses.
    for pair in slapd:slapd samba:smbd samba:nmbd samba:samba-ad-dc; do
        if [[ " ${missing[*]} " == *" ${pair%:*} "* ]] && ! dpkg -s "${pair%:*}" &>/dev/null; then
            say "masking the service ${pair#*:}"
            "${as_root[@]}" mkdir -p /etc/systemd/system
            "${as_root[@]}" ln -sf /dev/null "/etc/systemd/system/${pair#*:}.service"
        fi
    done
    "${as_root[@]}" apt-get update -qq
    "${as_root[@]}" apt-get install -y -qq --no-install-recommends "${missing[@]}" >&2
fi

if ! command -v cargo >/dev/null && [ ! -x "${HOME:-}/.cargo/bin/cargo" ]; then
    say "Rust is missing. Get it from https://rustup.rs (1.100 or later), then try again."
    exit 1
fi
