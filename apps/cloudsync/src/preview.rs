//! `extract`: shows what a node would derive from local files, through the same sandbox.

use std::path::Path;

use commands::args::ExtractArgs;
use commands::exit::Exit;
use commands::output::Outcome;
use env::{Env, OpenMode};
use extract::{Extracted, Extractor, FileText, Input, Sandbox, Task};
use serde_json::{Value, json};
use types::TextGap;

/// Continues after a file fails, and exits with code 1 if any did.
pub async fn run(env: &Env, args: &ExtractArgs) -> Outcome {
    let sandbox = Sandbox::default();
    let mut outcome = Outcome::ok("", Value::Null);
    let mut results = Vec::new();
    for path in &args.files {
        let mut result = match extract_file(env, &sandbox, args, path).await {
            Ok((text, result, gap)) => {
                outcome.warnings.extend(gap.map(|gap| format!("{}: {gap}", path.display())));
                outcome.text.push_str(&format!("{text}\n"));
                result
            }
            Err(error) => {
                outcome.warnings.push(format!("{}: {error}", path.display()));
                outcome.exit = Exit::Error;
                json!({ "error": error.to_string() })
            }
        };
        result["file"] = path.to_string_lossy().into();
        results.push(result);
    }
    Outcome { json: results.into(), ..outcome }
}

async fn extract_file(
    env: &Env,
    sandbox: &Sandbox,
    args: &ExtractArgs,
    path: &Path,
) -> Result<(String, Value, Option<TextGap>), Box<dyn std::error::Error>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let task = match args.thumbnail {
        Some(side) => Task::Thumbnail(side),
        None if args.preview => Task::Preview,
        None if args.ocr.is_some() && extract::can_have_print(&name) => Task::Recognize,
        None => Task::Text,
    };
    let languages = args.ocr.clone().unwrap_or_default();
    let file = env.disk.open(path, OpenMode::Read)?;
    let mut input = Input { name: name.clone(), size: file.len()?, extents: Vec::new(), languages };
    for range in extract::ranges(task, &name, input.size)? {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        file.read_exact_at(&mut bytes, range.start)?;
        input.extents.push((range.start, bytes.into()));
    }
    let save = |extension: &str, bytes: &[u8]| match &args.save {
        Some(directory) => env.disk.write_atomic(&directory.join(format!("{name}.{extension}")), bytes),
        None => Ok(()),
    };
    match sandbox.extract(task, input).await? {
        Extracted::Text(FileText { text, gap }) => {
            save("txt", text.as_bytes())?;
            Ok((text.replace('\t', " "), json!({ "text": text, "text_gap": gap.map(TextGap::name) }), gap))
        }
        Extracted::Preview(pdf) => {
            save("pdf", &pdf)?;
            let text = format!("{name}: application/pdf, {} bytes", pdf.len());
            Ok((text, json!({ "media_type": "application/pdf", "size": pdf.len() }), None))
        }
        Extracted::Video(_) | Extracted::Segment(_) => Err("the decoder has done another task".into()),
        Extracted::Thumbnail(thumbnail) => {
            let (media_type, size) = (&thumbnail.media_type, thumbnail.bytes.len());
            let (width, height) = (thumbnail.width, thumbnail.height);
            save(media_type.trim_start_matches("image/"), &thumbnail.bytes)?;
            let text = format!("{name}: {media_type}, {size} bytes, of a {width} x {height} original");
            Ok((
                text,
                json!({ "media_type": media_type, "size": size, "width": width, "height": height }),
                None,
            ))
        }
    }
}
