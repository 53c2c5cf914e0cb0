#!/usr/bin/env bash
# Installs the tools that cargo cannot fetch. Needs no network if they are already present.
#
#   tools/setup.sh [GROUP…]      the build tools, and these groups:
#
#   clients       the test clients
#   chaos         what injects faults
#   slow          the clients, and the programs and file systems of the slow tests
#   release       those, with Samba and valgrind
#   acceptance    those, with the programs of the acceptance tests
#   windows       what builds that desktop package; or macos, linux-arm64, linux-x86_64
#   packages      what that part of `make release-check` runs; or browsers, wine
set -euo pipefail

say() { echo "setup: $*" >&2; }

groups=" $* "
# wants GROUP… tells whether any of them was named.
wants() {
    local group
    for group; do [[ $groups != *" $group "* ]] || return 0; done
    return 1
}

missing=()
# needs PROGRAM[:PACKAGE]…
needs() {
    local pair
    for pair; do PATH=$PATH:/usr/sbin:/sbin command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}"); done
}

needs cc:gcc c++:g++ make
# Tools without a system package, including Node.js, are installed through Python.
"$(dirname "$0")/system-python.sh" -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv)
if wants clients slow release acceptance; then
    needs curl ffmpeg fusermount3:fuse3 heif-convert:libheif-examples ip:iproute2 litmus openssl pdftotext:poppler-utils \
        rclone restic s3cmd tesseract:tesseract-ocr tiff2rgba:libtiff-tools unzip
    [ -n "${CLOUDSYNC_BROWSER:-}" ] || needs chromium
fi
if wants chaos; then
    needs ip:iproute2 mkfs.ext4:e2fsprogs
    compgen -G '/usr/lib/*/faketime' >/dev/null || missing+=(libfaketime)
fi
if wants slow release acceptance; then
    needs bindfs cadaver dbus-daemon dbus-monitor:dbus-bin gdbus:libglib2.0-bin git jq ldapmodify:ldap-utils \
        localc:libreoffice-calc loimpress:libreoffice-impress lowriter:libreoffice-writer mkfs.exfat:exfatprogs \
        mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs mount.davfs:davfs2 mount.exfat-fuse:exfat-fuse \
        nextcloudcmd:nextcloud-desktop-cmd nft:nftables ntfs-3g pebble slapd sqlite3 strace tinyproxy:tinyproxy-bin vim \
        Xvfb:xvfb zstd
    /usr/bin/python3 -c 'import uno' 2>/dev/null || missing+=(python3-uno)
fi
if wants release acceptance; then
    needs valgrind
    [ -d /usr/share/samba/setup ] || missing+=(samba samba-ad-provision samba-dsdb-modules samba-vfs-modules)
fi
if wants acceptance; then needs debootstrap lintian nextcloud:nextcloud-desktop s3fs; fi
if wants browsers; then
    needs WebKitWebDriver:webkit2gtk-driver Xvfb:xvfb
    command -v firefox >/dev/null || needs firefox-esr
fi
if wants packages; then needs dpkg-shlibdeps:dpkg-dev qemu-aarch64:qemu-user; fi
if wants wine; then command -v wine >/dev/null || missing+=(wine wine64); fi
if wants windows; then needs msibuild:msitools wixl x86_64-w64-mingw32-gcc:gcc-mingw-w64-x86-64-win32; fi
if wants linux-arm64; then
    command -v aarch64-linux-gnu-gcc >/dev/null || missing+=(gcc-aarch64-linux-gnu libc6-dev-arm64-cross)
fi
if wants linux-x86_64; then
    command -v x86_64-linux-gnu-gcc >/dev/null || missing+=(gcc-x86-64-linux-gnu libc6-dev-amd64-cross)
fi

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
