//! The desktop: opening things, the clipboard and error dialogs.

use std::io;
use std::ptr::{null, null_mut};

use windows_sys::Win32::Foundation::GlobalFree;
use windows_sys::Win32::System::Com::{COINIT_APARTMENTTHREADED, CoInitializeEx};
use windows_sys::Win32::System::DataExchange::{
    CloseClipboard, EmptyClipboard, OpenClipboard, SetClipboardData,
};
use windows_sys::Win32::System::Memory::{GMEM_MOVEABLE, GlobalAlloc, GlobalLock, GlobalUnlock};
use windows_sys::Win32::UI::Shell::ShellExecuteW;
use windows_sys::Win32::UI::WindowsAndMessaging::{
    MB_ICONWARNING, MB_SETFOREGROUND, MessageBoxW, SW_SHOWNORMAL,
};

use super::{check, wide};

const CF_UNICODETEXT: u32 = 13;

/// Opens a URL or a folder as a double click would.
pub fn open(target: &str) -> io::Result<()> {
    let (verb, target) = (wide("open"), wide(target));
    // The shell needs a thread that is set up for it.
    // SAFETY: both texts end with a zero, and the other arguments are optional.
    let opening = std::thread::spawn(move || unsafe {
        CoInitializeEx(null(), COINIT_APARTMENTTHREADED as u32);
        let code = ShellExecuteW(null_mut(), verb.as_ptr(), target.as_ptr(), null(), null(), SW_SHOWNORMAL);
        check((code as usize > 32).into())
    });
    opening.join().expect("the thread does not panic")
}

/// Replaces the clipboard's content.
pub fn copy_to_clipboard(text: &str) -> io::Result<()> {
    let text = wide(text);
    // SAFETY: the memory has room for the text, and belongs to the system once it is on the clipboard.
    unsafe {
        let memory = GlobalAlloc(GMEM_MOVEABLE, size_of_val(&*text));
        check((!memory.is_null()).into())?;
        GlobalLock(memory).cast::<u16>().copy_from_nonoverlapping(text.as_ptr(), text.len());
        GlobalUnlock(memory);
        let copied = check(OpenClipboard(null_mut())).and_then(|()| {
            let set =
                check((EmptyClipboard() != 0 && !SetClipboardData(CF_UNICODETEXT, memory).is_null()).into());
            CloseClipboard();
            set
        });
        copied.inspect_err(|_| _ = GlobalFree(memory))
    }
}

/// Shows a dialog, and blocks until it is closed.
pub fn show_error(title: &str, text: &str) {
    // SAFETY: both texts end with a zero.
    unsafe {
        MessageBoxW(null_mut(), wide(text).as_ptr(), wide(title).as_ptr(), MB_ICONWARNING | MB_SETFOREGROUND)
    };
}
