//! An icon in the notification area, with a menu and notifications. A hidden window on its own thread serves it.

use std::cell::{Cell, OnceCell};
use std::io;
use std::ptr::{null, null_mut};
use std::sync::{Arc, Mutex, mpsc};

use windows_sys::Win32::Foundation::{HWND, LPARAM, LRESULT, POINT, WPARAM};
use windows_sys::Win32::System::LibraryLoader::GetModuleHandleW;
use windows_sys::Win32::UI::Shell::{
    NIF_ICON, NIF_INFO, NIF_MESSAGE, NIF_TIP, NIIF_INFO, NIM_ADD, NIM_DELETE, NIM_MODIFY, NOTIFYICONDATAW,
    Shell_NotifyIconW,
};
use windows_sys::Win32::UI::WindowsAndMessaging::{
    AppendMenuW, CreateIcon, CreatePopupMenu, CreateWindowExW, DefWindowProcW, DestroyIcon, DestroyMenu,
    DispatchMessageW, EndMenu, GetCursorPos, GetMessageW, MF_SEPARATOR, MF_STRING, MSG, PostMessageW,
    PostQuitMessage, RegisterClassW, RegisterWindowMessageW, SendMessageW, SetForegroundWindow, TPM_NONOTIFY,
    TPM_RETURNCMD, TrackPopupMenu, WM_APP, WM_CLOSE, WM_ENDSESSION, WM_LBUTTONUP, WM_NULL, WM_RBUTTONUP,
    WNDCLASSW,
};

use super::wide;
use crate::limits::ANSWER_COUNT_MAX;

/// Width and height of the icon in pixels.
pub const ICON_SIZE: usize = 32;

const CLICKED: u32 = WM_APP;
const REDRAW: u32 = WM_APP + 1;
const REMOVE: u32 = WM_APP + 2;

/// What a menu entry does. It runs on the icon's thread.
pub type TrayAction = Arc<dyn Fn() + Send + Sync>;

/// What the icon shows.
#[derive(Clone)]
pub struct TrayView {
    /// Blue, green, red and opacity of each pixel, row by row from the top.
    pub pixels: Box<[[u8; 4]; ICON_SIZE * ICON_SIZE]>,
    /// The text under the pointer.
    pub tip: String,
    /// Each entry's label and action; `None` is a separator.
    pub menu: Vec<Option<(String, TrayAction)>>,
}

/// The icon, which goes away when this is dropped.
pub struct TrayIcon {
    window: usize,
    view: Arc<Mutex<TrayView>>,
}

thread_local! {
    static VIEW: OnceCell<Arc<Mutex<TrayView>>> = const { OnceCell::new() };
    /// The message that Explorer sends when it has started, and has no icons.
    static TASKBAR_CREATED: Cell<u32> = const { Cell::new(REDRAW) };
}

impl TrayIcon {
    /// Shows the icon, at the latest when there is a taskbar. The end of the session becomes [`crate::Stop::request`].
    pub fn show(view: TrayView) -> io::Result<Self> {
        let (view, (sender, created)) = (Arc::new(Mutex::new(view)), mpsc::sync_channel(ANSWER_COUNT_MAX));
        let shared = view.clone();
        crate::task::thread("tray", move || {
            VIEW.with(|view| _ = view.set(shared));
            let window = create_window();
            let exists = window.is_ok();
            if sender.send(window).is_ok() && exists {
                serve();
            }
        });
        let icon = Self { window: created.recv().map_err(io::Error::other)??, view };
        // SAFETY: the message carries no pointers.
        unsafe { SendMessageW(icon.window as HWND, REDRAW, 0, 0) };
        Ok(icon)
    }

    /// Replaces what it shows.
    pub fn update(&self, view: TrayView) {
        *self.view.lock().expect("lock poisoned") = view;
        // SAFETY: the message carries no pointers.
        unsafe { PostMessageW(self.window as HWND, REDRAW, 0, 0) };
    }

    /// Shows a notification, which lasts no longer than the icon.
    pub fn notify(&self, title: &str, text: &str) -> io::Result<()> {
        let mut data =
            NOTIFYICONDATAW { uFlags: NIF_INFO, dwInfoFlags: NIIF_INFO, ..icon_data(self.window as HWND) };
        fill(&mut data.szInfoTitle, title);
        fill(&mut data.szInfo, text);
        // SAFETY: the struct states its size.
        super::check(unsafe { Shell_NotifyIconW(NIM_MODIFY, &data) })
    }
}

impl Drop for TrayIcon {
    fn drop(&mut self) {
        // SAFETY: the message carries no pointers.
        unsafe { SendMessageW(self.window as HWND, REMOVE, 0, 0) };
    }
}

fn create_window() -> io::Result<usize> {
    let name = wide("TrayIcon");
    // SAFETY: the names end with a zero, and the class's other fields are optional. Registering it again only fails.
    let window = unsafe {
        TASKBAR_CREATED.set(RegisterWindowMessageW(wide("TaskbarCreated").as_ptr()));
        let (program, name) = (GetModuleHandleW(null()), name.as_ptr());
        RegisterClassW(&WNDCLASSW {
            lpfnWndProc: Some(handle),
            hInstance: program,
            lpszClassName: name,
            ..Default::default()
        });
        CreateWindowExW(0, name, name, 0, 0, 0, 0, 0, null_mut(), null_mut(), program, null())
    };
    if window.is_null() { Err(io::Error::last_os_error()) } else { Ok(window as usize) }
}

fn serve() {
    let mut message = MSG::default();
    // SAFETY: the first call fills the struct, which the second reads.
    unsafe {
        while GetMessageW(&mut message, null_mut(), 0, 0) > 0 {
            DispatchMessageW(&message);
        }
    }
}

extern "system" fn handle(window: HWND, message: u32, first: WPARAM, second: LPARAM) -> LRESULT {
    // A copy, since an open menu handles further messages.
    let view =
        || VIEW.with(|view| view.get().expect("it is set first").lock().expect("lock poisoned").clone());
    match message {
        CLICKED if matches!(second as u32, WM_LBUTTONUP | WM_RBUTTONUP) => show_menu(window, &view()),
        _ if message == REDRAW || message == TASKBAR_CREATED.get() => draw(window, &view()),
        // SAFETY: the struct states its size.
        REMOVE => unsafe {
            EndMenu();
            Shell_NotifyIconW(NIM_DELETE, &icon_data(window));
            PostQuitMessage(0);
        },
        WM_ENDSESSION if first == 0 => {}
        WM_CLOSE | WM_ENDSESSION => crate::Stop::request(),
        // SAFETY: the arguments are passed on as they came.
        _ => return unsafe { DefWindowProcW(window, message, first, second) },
    }
    0
}

fn draw(window: HWND, view: &TrayView) {
    let flags = NIF_ICON | NIF_MESSAGE | NIF_TIP;
    let mut data = NOTIFYICONDATAW { uFlags: flags, uCallbackMessage: CLICKED, ..icon_data(window) };
    fill(&mut data.szTip, &view.tip);
    let (size, mask) = (ICON_SIZE as i32, [0_u8; ICON_SIZE * ICON_SIZE / 8]);
    // SAFETY: the mask has one bit for each pixel, and the picture 32. The taskbar copies the icon.
    unsafe {
        data.hIcon = CreateIcon(null_mut(), size, size, 1, 32, mask.as_ptr(), view.pixels.as_ptr().cast());
        if Shell_NotifyIconW(NIM_MODIFY, &data) == 0 {
            Shell_NotifyIconW(NIM_ADD, &data);
        }
        DestroyIcon(data.hIcon);
    }
}

fn show_menu(window: HWND, view: &TrayView) {
    let mut pointer = POINT::default();
    // SAFETY: the menu is used between its creation and its destruction, and copies the labels.
    let chosen = unsafe {
        let menu = CreatePopupMenu();
        for (at, entry) in view.menu.iter().enumerate() {
            match entry {
                // A single ampersand would mark an access key.
                Some((label, _)) => {
                    AppendMenuW(menu, MF_STRING, at + 1, wide(label.replace('&', "&&")).as_ptr())
                }
                None => AppendMenuW(menu, MF_SEPARATOR, 0, null()),
            };
        }
        GetCursorPos(&mut pointer);
        // Without this and the empty message, the menu would stay open after a click elsewhere.
        SetForegroundWindow(window);
        let chosen =
            TrackPopupMenu(menu, TPM_RETURNCMD | TPM_NONOTIFY, pointer.x, pointer.y, 0, window, null());
        PostMessageW(window, WM_NULL, 0, 0);
        DestroyMenu(menu);
        chosen as usize
    };
    if let Some(Some((_, action))) = chosen.checked_sub(1).and_then(|at| view.menu.get(at)) {
        action();
    }
}

fn icon_data(window: HWND) -> NOTIFYICONDATAW {
    NOTIFYICONDATAW {
        cbSize: size_of::<NOTIFYICONDATAW>() as u32,
        hWnd: window,
        uID: 1,
        ..Default::default()
    }
}

/// Copies as much of the text as leaves a final zero.
fn fill(field: &mut [u16], text: &str) {
    let room = field.len() - 1;
    field[..room].iter_mut().zip(text.encode_utf16()).for_each(|(unit, value)| *unit = value);
}
