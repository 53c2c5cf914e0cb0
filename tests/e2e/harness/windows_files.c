// Works with files as a Windows program does. Each line of input is a command with arguments, separated by tabs. The
// answer is a number, which is negative for an error code.
#include <stdio.h>
#include <stdlib.h>
#include <windows.h>

static wchar_t *next(void) { return wcstok(NULL, L"\t\n"); }

static long long perform(wchar_t *line) {
    wchar_t *command = wcstok(line, L"\t\n"), *first = next();
    BOOL is_done = FALSE;
    if (!wcscmp(command, L"open")) {
        DWORD access = wcstoul(next(), NULL, 10), sharing = wcstoul(next(), NULL, 10), creation = wcstoul(next(), NULL, 10);
        HANDLE file = CreateFileW(first, access, sharing, NULL, creation, 0, NULL);
        if (file != INVALID_HANDLE_VALUE) return (long long)file;
    } else if (!wcscmp(command, L"close")) {
        is_done = CloseHandle((HANDLE)wcstoll(first, NULL, 10));
    } else if (!wcscmp(command, L"move")) {
        is_done = MoveFileW(first, next());
    } else if (!wcscmp(command, L"mkdir")) {
        is_done = CreateDirectoryW(first, NULL);
    }
    return is_done ? 0 : -(long long)GetLastError();
}

int main(void) {
    static char line[8192];
    static wchar_t wide[8192];
    while (fgets(line, sizeof line, stdin)) {
        MultiByteToWideChar(CP_UTF8, 0, line, -1, wide, ARRAYSIZE(wide));
        printf("%lld\n", perform(wide));
        fflush(stdout);
    }
}
