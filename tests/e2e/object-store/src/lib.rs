//! Exercises S3 through the `object_store` crate. The environment supplies the endpoint, credentials and `BUCKET`.
#![cfg(test)]

use std::error::Error;

use futures::{StreamExt, TryStreamExt, future::join_all};
use object_store::aws::AmazonS3Builder;
use object_store::path::Path;
use object_store::{GetOptions, GetRange, ObjectStore, PutMode, PutPayload, UpdateVersion};

const PART: usize = 8 << 20;

#[tokio::test]
async fn objects_are_kept() -> Result<(), Box<dyn Error>> {
    let store = AmazonS3Builder::from_env().with_bucket_name(std::env::var("BUCKET")?).build()?;

    // Exactly one concurrent create succeeds.
    let path = Path::from("race");
    let create = |n: u8| store.put_opts(&path, PutPayload::from(vec![n]), PutMode::Create.into());
    let created = join_all((0..16).map(create)).await;
    let refused =
        created.iter().filter(|done| matches!(done, Err(object_store::Error::AlreadyExists { .. })));
    assert_eq!(refused.count(), 15);
    let winner = created.iter().position(Result::is_ok).ok_or("no writer created it")?;
    assert_eq!(store.get(&path).await?.bytes().await?, [winner as u8][..]);

    // A conditional update succeeds only once.
    let seen = store.head(&path).await?;
    let update = || PutMode::Update(UpdateVersion { e_tag: seen.e_tag.clone(), version: None }).into();
    store.put_opts(&path, "new".into(), update()).await?;
    let late = store.put_opts(&path, "late".into(), update()).await;
    assert!(matches!(late, Err(object_store::Error::Precondition { .. })), "{late:?}");

    let path = Path::from("in parts");
    let bytes: Vec<u8> = (0..3 * PART + 5).map(|at| (at / 7) as u8).collect();
    let mut upload = store.put_multipart(&path).await?;
    let parts: Vec<_> = bytes.chunks(PART).map(|part| upload.put_part(part.to_vec().into())).collect();
    join_all(parts).await.into_iter().collect::<Result<Vec<()>, _>>()?;
    upload.complete().await?;
    assert!(store.get(&path).await?.bytes().await? == bytes);
    let range = Some(GetRange::Suffix(9));
    let end = store.get_opts(&path, GetOptions { range, ..GetOptions::default() }).await?.bytes().await?;
    assert_eq!(end, bytes[bytes.len() - 9..]);

    let names: Vec<Path> = (0..1500).map(|n| Path::from(format!("many/{n:04}"))).collect();
    let puts = futures::stream::iter(&names).map(|name| store.put(name, "x".into()));
    puts.buffer_unordered(16).try_collect::<Vec<_>>().await?;
    let listed: Vec<_> = store.list_with_offset(Some(&"many".into()), &names[99]).try_collect().await?;
    assert_eq!(listed.len(), 1400);
    let gone = store.delete_stream(futures::stream::iter(names).map(Ok).boxed());
    assert_eq!(gone.try_collect::<Vec<_>>().await?.len(), 1500);
    assert_eq!(store.list_with_delimiter(None).await?.objects.len(), 2);
    Ok(())
}
