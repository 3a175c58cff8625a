//! `--store`: a directory or bucket that the shards of one sweep share.

#[cfg(any(feature = "s3", feature = "gcs", feature = "azure"))]
mod cloud;
pub(crate) mod journal;
mod patience;
mod uploader;

use std::error::Error;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutMode};
use tokio::runtime::Runtime;
use url::Url;

use patience::{Interrupt, Patience};

const ACCEPTED: &str = "expected a directory, or a file://, s3://, gs:// or az:// URL";

const CONCURRENT_READS: usize = 16;

/// The size limit of a shard's result or checkpoint, which is read into memory.
pub(crate) const FILE_BYTES_MAX: u64 = 2 << 30;

pub(crate) fn check_size(bytes: u64) -> io::Result<()> {
    if bytes <= FILE_BYTES_MAX {
        return Ok(());
    }
    let problem =
        format!("larger than the limit of {} GiB for a shard result", FILE_BYTES_MAX >> 30);
    Err(io::Error::new(ErrorKind::FileTooLarge, problem))
}

/// A blocking client. Its errors are safe to print.
pub(crate) struct Store {
    /// The directory or URL, which has no credentials.
    pub(crate) location: String,
    backend: Arc<dyn ObjectStore>,
    prefix: Path,
    patience: Patience,
    /// Taken on drop.
    runtime: Option<Runtime>,
}

/// The state of an object, as far as the store reveals it.
enum Lookup {
    Found(Vec<u8>),
    Absent,
    /// S3 also denies the read of a missing object, unless the caller may list the bucket.
    Denied(String),
}

impl Store {
    /// Validates a location, without accessing it. An invalid one is not quoted, in case it has a secret.
    pub(crate) fn open(location: &str) -> Result<Self, String> {
        let (backend, prefix) = if location.contains("://") {
            from_url(location)
        } else {
            directory(location.as_ref())
        }
        .map_err(|problem| format!("--store: {problem}"))?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| format!("--store: {error}"))?;
        let (location, patience) = (location.trim_end_matches('/').into(), Patience::default());
        Ok(Self { location, backend, prefix, patience, runtime: Some(runtime) })
    }

    /// The signal that limits the wait for all later requests.
    pub(crate) fn interrupt(&self) -> Interrupt {
        self.patience.interrupt.clone()
    }

    fn block_on<T>(&self, request: impl Future<Output = T>) -> Result<T, String> {
        let runtime = self.runtime.as_ref().expect("the store has not been dropped");
        runtime.block_on(self.patience.wait_for(request))
    }

    fn path(&self, name: &str) -> Path {
        self.prefix.parts().chain(name.split('/').map(Into::into)).collect()
    }

    /// Replaces an object atomically.
    fn write(&self, name: &str, contents: &str) -> Result<(), String> {
        let written =
            self.block_on(self.backend.put(&self.path(name), contents.to_owned().into()))?;
        written.map(drop).map_err(|error| describe(&error))
    }

    /// Writes a new object. Returns `false`, and changes nothing, if the name is taken.
    fn create(&self, name: &str, contents: &str) -> Result<bool, String> {
        let (path, payload) = (self.path(name), contents.to_owned().into());
        match self.block_on(self.backend.put_opts(&path, payload, PutMode::Create.into()))? {
            Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
            written => written.map(|_| true).map_err(|error| describe(&error)),
        }
    }

    fn read(&self, name: &str) -> Result<Lookup, String> {
        match self.block_on(self.fetch(&self.path(name)))? {
            Ok(bytes) => Ok(Lookup::Found(bytes)),
            Err(object_store::Error::NotFound { .. }) => Ok(Lookup::Absent),
            Err(error @ object_store::Error::PermissionDenied { .. }) => {
                Ok(Lookup::Denied(describe(&error)))
            }
            Err(error) => Err(describe(&error)),
        }
    }

    /// Returns the names of the objects at the top level.
    fn names(&self) -> Result<Vec<String>, String> {
        let listing = self.block_on(self.backend.list_with_delimiter(Some(&self.prefix)))?;
        let objects = listing.map_err(|error| describe(&error))?.objects;
        Ok(objects.iter().filter_map(|object| Some(object.location.filename()?.into())).collect())
    }

    async fn fetch(&self, path: &Path) -> object_store::Result<Vec<u8>> {
        let object = self.backend.get(path).await?;
        check_size(object.meta.size).map_err(|error| object_store::Error::Generic {
            store: "holdover",
            source: error.into(),
        })?;
        Ok(object.bytes().await?.into())
    }

    /// Reads the JSON files at the top level, passing the location and contents of each to `parse`.
    pub(crate) fn read_json_files<T>(
        &self,
        parse: impl Fn(String, Result<Vec<u8>, String>) -> T,
    ) -> Result<Vec<T>, String> {
        self.block_on(async {
            let listing = self
                .backend
                .list_with_delimiter(Some(&self.prefix))
                .await
                .map_err(|error| describe(&error))?;
            let files = listing.objects.iter().filter_map(|object| {
                let name = object.location.filename().filter(|name| !name.starts_with('.'))?;
                (object.location.extension() == Some("json")).then_some((name, &object.location))
            });
            let reads = files.map(async |(name, path)| {
                parse(
                    format!("{}/{name}", self.location),
                    self.fetch(path).await.map_err(|error| describe(&error)),
                )
            });
            Ok(stream::iter(reads).buffer_unordered(CONCURRENT_READS).collect().await)
        })?
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // Dropping the runtime would wait for an abandoned call to a file system that hangs.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn from_url(location: &str) -> Result<(Arc<dyn ObjectStore>, Path), String> {
    let url = Url::parse(location);
    // A secret may contain a slash, and is then not parsed as a password.
    if !location.starts_with("file:") && location.contains(['@', '?', '#']) {
        return Err(
            "the URL must not contain credentials or a query; use environment variables".into()
        );
    }
    let url = url.map_err(|error| format!("{error}; {ACCEPTED}"))?;
    let feature = match url.scheme() {
        "file" => {
            return directory(&url.to_file_path().map_err(|()| "expected file:///ABSOLUTE/PATH")?);
        }
        "s3" => "s3",
        "gs" => "gcs",
        "az" => "azure",
        _ => return Err(format!("unknown scheme; {ACCEPTED}")),
    };
    #[cfg(any(feature = "s3", feature = "gcs", feature = "azure"))]
    if let Some(backend) = cloud::connect(&url)? {
        return Ok((backend, Path::from_url_path(url.path()).map_err(|error| error.to_string())?));
    }
    Err(format!(
        "this build does not support {}://; install holdover with `--features {feature}`",
        url.scheme()
    ))
}

fn directory(path: &std::path::Path) -> Result<(Arc<dyn ObjectStore>, Path), String> {
    let absolute = std::path::absolute(path).map_err(|_| ACCEPTED)?;
    // `object_store` rejects `..`, and only the part that exists can be resolved.
    let mut resolved = PathBuf::new();
    for component in absolute.components() {
        resolved.push(component);
        resolved = resolved.canonicalize().unwrap_or(resolved);
    }
    let prefix = Path::from_absolute_path(resolved).map_err(|error| error.to_string())?;
    Ok((Arc::new(LocalFileSystem::new().with_fsync(true)), prefix))
}

/// Gives the cause of an error without its text, which may quote a signed URL or a server's echo of
/// the credentials.
fn describe(error: &object_store::Error) -> String {
    let causes = || std::iter::successors(Some(error as &dyn Error), |error| (*error).source());
    let text = causes().map(ToString::to_string).collect::<String>();
    let status =
        text.split_once("status code: ").and_then(|(_, rest)| rest.get(..3)?.parse::<u16>().ok());
    match (status, causes().find_map(<dyn Error>::downcast_ref::<io::Error>)) {
        (Some(status @ (401 | 403)), _) => format!("access denied (HTTP {status})"),
        (Some(status), _) => format!("HTTP {status}"),
        _ if text.contains("dns error") => "host name lookup failed".into(),
        _ if text.contains("certificate") => "invalid TLS certificate".into(),
(None, Some(io)) if io.kind() == ErrorKind::FileTooLarge => io.to_string(),
        (None, Some(io)) => io.kind().to_string(),
        _ if text.contains("timed out") => "timed out".into(),
        _ => "request failed; check the endpoint, region and credentials, and allow HTTP if it has no TLS".into(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_error_never_quotes_the_request_or_response() {
        let source =
            "PUT https://host/a?sig=hunter2 - status code: 403 Forbidden: key hunter2".into();
        let error = object_store::Error::Generic { store: "S3", source };
        assert_eq!(super::describe(&error), "access denied (HTTP 403)");
    }
}
