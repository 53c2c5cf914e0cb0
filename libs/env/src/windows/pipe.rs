//! Named pipes that only this user can open, and only on this machine.

use std::ffi::c_void;
use std::io;
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::ptr::null_mut;

use tokio::net::windows::named_pipe::{ClientOptions, NamedPipeClient, NamedPipeServer, ServerOptions};
use windows_sys::Win32::Foundation::{ERROR_PIPE_BUSY, LocalFree};
use windows_sys::Win32::Security::Authorization::{
    ConvertSidToStringSidW, ConvertStringSecurityDescriptorToSecurityDescriptorW, GetSecurityInfo,
    SDDL_REVISION_1, SE_KERNEL_OBJECT,
};
use windows_sys::Win32::Security::{
    GetTokenInformation, OWNER_SECURITY_INFORMATION, PSID, SECURITY_ATTRIBUTES, TOKEN_QUERY, TOKEN_USER,
    TokenUser,
};
use windows_sys::Win32::System::Threading::{GetCurrentProcess, OpenProcessToken};

use super::{check, check_code, wide};
use crate::limits::PIPE_BUSY_PAUSE;

/// The server's end of a pipe.
#[derive(Debug)]
pub struct PipeListener {
    name: String,
    /// The instance that the next client connects to.
    next: NamedPipeServer,
}

impl PipeListener {
    /// Creates `\\.\pipe\NAME`. Fails if any process has a pipe of that name.
    pub fn bind(name: &str) -> io::Result<Self> {
        Ok(Self { name: name.to_owned(), next: instance(name, true)? })
    }

    /// Waits for a client. Cancel safe.
    pub async fn accept(&mut self) -> io::Result<NamedPipeServer> {
        let connected = self.next.connect().await;
        let stream = std::mem::replace(&mut self.next, instance(&self.name, false)?);
        connected.map(|()| stream)
    }
}

/// Connects, waiting while the server is busy. `NotFound` unless this user has such a pipe.
pub async fn connect(name: &str) -> io::Result<NamedPipeClient> {
    loop {
        match ClientOptions::new().open(path(name)) {
            Err(e) if e.raw_os_error() == Some(ERROR_PIPE_BUSY as i32) => {
                crate::time::sleep(PIPE_BUSY_PAUSE).await
            }
            // Anyone can take the name once the server has gone.
            Ok(pipe) if owner(&pipe)? != user()? => return Err(io::ErrorKind::NotFound.into()),
            opened => return opened,
        }
    }
}

fn path(name: &str) -> String {
    format!(r"\\.\pipe\{name}")
}

fn instance(name: &str, is_first: bool) -> io::Result<NamedPipeServer> {
    let (rules, mut descriptor) = (wide(format!("O:{0}D:P(A;;GA;;;{0})", user()?)), Allocation(null_mut()));
    // SAFETY: the text ends with a zero, and the size is optional.
    check(unsafe {
        ConvertStringSecurityDescriptorToSecurityDescriptorW(
            rules.as_ptr(),
            SDDL_REVISION_1,
            &mut descriptor.0,
            null_mut(),
        )
    })?;
    let size = size_of::<SECURITY_ATTRIBUTES>() as u32;
    let mut security =
        SECURITY_ATTRIBUTES { nLength: size, lpSecurityDescriptor: descriptor.0, bInheritHandle: 0 };
    let mut options = ServerOptions::new();
    options.first_pipe_instance(is_first).reject_remote_clients(true);
    // SAFETY: the attributes and their descriptor outlive the call.
    unsafe { options.create_with_security_attributes_raw(path(name), (&raw mut security).cast()) }
}

/// The id of the user that this process runs as.
fn user() -> io::Result<String> {
    let (mut token, mut buffer, mut size) = (null_mut(), [0_u64; 32], 0);
    // SAFETY: nothing else owns the new handle. The aligned buffer receives a `TOKEN_USER` and the id that it points to.
    unsafe {
        check(OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &mut token))?;
        let (token, room) = (OwnedHandle::from_raw_handle(token), size_of_val(&buffer) as u32);
        check(GetTokenInformation(
            token.as_raw_handle(),
            TokenUser,
            buffer.as_mut_ptr().cast(),
            room,
            &mut size,
        ))?;
        id_text((*buffer.as_ptr().cast::<TOKEN_USER>()).User.Sid)
    }
}

fn owner(pipe: &NamedPipeClient) -> io::Result<String> {
    let (mut id, mut descriptor, what) = (null_mut(), Allocation(null_mut()), OWNER_SECURITY_INFORMATION);
    let (handle, none) = (pipe.as_raw_handle(), null_mut());
    // SAFETY: the handle is open, and the id points into the descriptor, which outlives its use.
    unsafe {
        check_code(GetSecurityInfo(
            handle,
            SE_KERNEL_OBJECT,
            what,
            &mut id,
            null_mut(),
            none,
            none,
            &mut descriptor.0,
        ))?;
        id_text(id)
    }
}

/// # Safety
///
/// `id` must point to a security identifier, or be null.
unsafe fn id_text(id: PSID) -> io::Result<String> {
    let mut text = Allocation(null_mut());
    // SAFETY: on success, `text` points to UTF-16 with a final zero.
    unsafe {
        check(ConvertSidToStringSidW(id, (&raw mut text.0).cast()))?;
        let units = (0..).map(|at| *text.0.cast::<u16>().add(at)).take_while(|unit| *unit != 0);
        Ok(String::from_utf16_lossy(&units.collect::<Vec<_>>()))
    }
}

/// Memory that Windows has allocated for a result.
struct Allocation(*mut c_void);

impl Drop for Allocation {
    fn drop(&mut self) {
        // SAFETY: it is null, or came from `LocalAlloc`.
        unsafe { LocalFree(self.0) };
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_pipe_belongs_to_its_user_and_serves_one_client_after_another() {
        let name = format!("test-{}", crate::Random::real().u64());
        assert_eq!(connect(&name).await.unwrap_err().kind(), io::ErrorKind::NotFound);
        let mut listener = PipeListener::bind(&name).unwrap();
        for byte in [1, 2] {
            let (server, client) = tokio::join!(listener.accept(), connect(&name));
            let (mut server, mut client) = (server.unwrap(), client.unwrap());
            assert_eq!(owner(&client).unwrap(), user().unwrap());
            client.write_u8(byte).await.unwrap();
            assert_eq!(server.read_u8().await.unwrap(), byte);
        }
    }
}
