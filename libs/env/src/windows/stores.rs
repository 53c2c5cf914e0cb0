//! The registry, and the user's credential store.

use std::io;
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::ERROR_NOT_FOUND;
use windows_sys::Win32::Security::Credentials::{
    CRED_PERSIST_LOCAL_MACHINE, CRED_TYPE_GENERIC, CREDENTIALW, CredDeleteW, CredFree, CredReadW, CredWriteW,
};
use windows_sys::Win32::System::Registry::{
    HKEY, HKEY_CURRENT_USER, HKEY_LOCAL_MACHINE, REG_SZ, RRF_RT_REG_SZ, RegDeleteKeyValueW, RegGetValueW,
    RegSetKeyValueW,
};

use super::{check, check_code, narrow, wide};

/// A text value in the user's part of the registry.
pub fn user_value(key: &str, name: &str) -> Option<String> {
    value(HKEY_CURRENT_USER, key, name)
}

/// Sets such a value, or removes it if it exists.
pub fn set_user_value(key: &str, name: &str, text: Option<&str>) -> io::Result<()> {
    let (root, key, name, text) = (HKEY_CURRENT_USER, wide(key), wide(name), text.map(wide));
    // SAFETY: the names end with a zero, and the text has the given size.
    let done = check_code(unsafe {
        match &text {
            Some(text) => {
                let size = size_of_val(&**text) as u32;
                RegSetKeyValueW(root, key.as_ptr(), name.as_ptr(), REG_SZ, text.as_ptr().cast(), size)
            }
            None => RegDeleteKeyValueW(root, key.as_ptr(), name.as_ptr()),
        }
    });
    done.or_else(|e| if text.is_none() && e.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(e) })
}

pub(super) fn machine_value(key: &str, name: &str) -> Option<String> {
    value(HKEY_LOCAL_MACHINE, key, name)
}

fn value(root: HKEY, key: &str, name: &str) -> Option<String> {
    let (key, name, mut text) = (wide(key), wide(name), [0_u16; 1024]);
    let (mut size, buffer) = (size_of_val(&text) as u32, text.as_mut_ptr().cast());
    // SAFETY: the names end with a zero, and the buffer has the given size.
    let code = unsafe {
        RegGetValueW(root, key.as_ptr(), name.as_ptr(), RRF_RT_REG_SZ, null_mut(), buffer, &mut size)
    };
    check_code(code).ok().map(|()| narrow(&text))
}

/// Stores a secret for this user on this machine. It does not roam.
pub fn save_secret(name: &str, secret: &str) -> io::Result<()> {
    let (mut name, mut bytes) = (wide(name), secret.as_bytes().to_vec());
    let credential = CREDENTIALW {
        Type: CRED_TYPE_GENERIC,
        TargetName: name.as_mut_ptr(),
        UserName: name.as_mut_ptr(),
        CredentialBlobSize: bytes.len() as u32,
        CredentialBlob: bytes.as_mut_ptr(),
        Persist: CRED_PERSIST_LOCAL_MACHINE,
        ..CREDENTIALW::default()
    };
    // SAFETY: the name and the bytes outlive the call.
    check(unsafe { CredWriteW(&credential, 0) })
}

/// The secret of this name, if there is one.
pub fn secret(name: &str) -> io::Result<Option<String>> {
    let mut found = null_mut();
    // SAFETY: the name ends with a zero.
    match check(unsafe { CredReadW(wide(name).as_ptr(), CRED_TYPE_GENERIC, 0, &mut found) }) {
        Err(e) if e.raw_os_error() == Some(ERROR_NOT_FOUND as i32) => return Ok(None),
        read => read?,
    }
    // SAFETY: `found` is a credential with that many bytes, until it is freed.
    unsafe {
        let bytes = (0..(*found).CredentialBlobSize as usize).map(|at| *(*found).CredentialBlob.add(at));
        let text = String::from_utf8_lossy(&bytes.collect::<Vec<_>>()).into_owned();
        CredFree(found.cast());
        Ok(Some(text))
    }
}

/// Removes a secret.
pub fn remove_secret(name: &str) -> io::Result<()> {
    // SAFETY: the name ends with a zero.
    check(unsafe { CredDeleteW(wide(name).as_ptr(), CRED_TYPE_GENERIC, 0) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_and_values_are_kept_until_they_are_removed() {
        let name = format!("test-{}", crate::Random::real().u64());
        save_secret(&name, "s\u{e9}same").unwrap();
        set_user_value("Software", &name, Some("\u{e9}")).unwrap();
        assert_eq!(secret(&name).unwrap().as_deref(), Some("s\u{e9}same"));
        assert_eq!(user_value("Software", &name).as_deref(), Some("\u{e9}"));
        remove_secret(&name).unwrap();
        (0..2).for_each(|_| set_user_value("Software", &name, None).unwrap());
        assert_eq!((secret(&name).unwrap(), user_value("Software", &name)), (None, None));
    }
}
