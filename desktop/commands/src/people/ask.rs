//! Interactive prompts for passwords and codes.

use std::io::BufRead;

use types::{Error, Result};

use crate::args::PasswordArgs;

/// Reads a password from standard input or a hidden prompt.
pub fn read_password(args: PasswordArgs, prompt: &str) -> Result<String> {
    if !args.password_stdin {
        return prompt_hidden(prompt);
    }
    let mut line = String::new();
    std::io::stdin().lock().read_line(&mut line).map_err(|e| Error::from(e).context("standard input"))?;
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

/// Prompts without echo.
pub fn prompt_hidden(prompt: &str) -> Result<String> {
    rpassword::prompt_password(prompt)
        .map_err(|e| Error::invalid(format!("cannot prompt for a password ({e}): use --password-stdin")))
}

/// Prompts for a line of input.
pub fn ask(prompt: &str) -> Result<String> {
    eprint!("{prompt}");
    let mut line = String::new();
    std::io::stdin().lock().read_line(&mut line).map_err(|e| Error::from(e).context("standard input"))?;
    Ok(line.trim().to_owned())
}
