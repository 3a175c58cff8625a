//! Tests of the `fs` functions on a simulated host.

use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use crate::fs::{self, File};
use crate::testing::simulate;
use crate::time::sleep;
use crate::world::fail_stop;

#[test]
fn opening_respects_creation_and_access_flags() {
    simulate(|| async {
        assert_eq!(File::open("/a").unwrap_err().kind(), ErrorKind::NotFound);
        assert_eq!(File::create("/missing/a").unwrap_err().kind(), ErrorKind::NotFound);
        assert!(File::options().append(true).open("/a").is_err());
        File::create_new("/a")?.write_all(b"owed 7")?;
        assert_eq!(File::create_new("/a").unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert!(File::open("/a")?.write_all(b"x").is_err());

        let mut writer = File::options().write(true).open("/a")?;
        assert!(writer.read_to_end(&mut Vec::new()).is_err());
        writer.write_all(b"paid")?;
        File::options().append(true).create(true).open("/a")?.write_all(b", 8")?;
        assert_eq!(fs::read("/a")?, b"paid 7, 8");
        writer.set_len(4)?;
        assert_eq!(fs::read_to_string("/a")?, "paid");
        assert_eq!(File::create("/a")?.metadata()?.len(), 0);
        Ok(())
    });
}

#[test]
fn cloned_handles_share_a_cursor() {
    simulate(|| async {
        let mut file = File::create_new("/a")?;
        file.try_clone()?.write_all(b"one ")?;
        file.write_all(b"two")?;
        file.seek(SeekFrom::Start(2))?;
        assert_eq!(std::io::read_to_string(file)?, "e two");
        Ok(())
    });
}

#[test]
fn sync_data_survives_a_crash() {
    simulate(|| async {
        if !fs::exists("/a") {
            let mut file = File::create("/a")?;
            fs::sync_dir("/")?;
            file.write_all(b"synced")?;
            file.sync_data()?;
            file.write_all(b" lost")?;
            fail_stop(Duration::from_secs(1)).await;
        }
        assert_eq!(fs::read("/a")?, b"synced");
        Ok(())
    });
}

#[test]
fn symbolic_links_are_followed_except_by_symlink_metadata() {
    simulate(|| async {
        fs::symlink("tmp/a", "/link")?;
        assert!(fs::symlink_metadata("/link")?.is_symlink());
        assert!(fs::metadata("/link").is_err());
        fs::write("/link", "data")?;
        assert!(fs::metadata("/link")?.is_file());
        assert_eq!(fs::read("/tmp/a")?, b"data");
        assert_eq!(fs::read_link("/link")?, Path::new("tmp/a"));
        assert_eq!(fs::canonicalize("/tmp/../link")?, Path::new("/tmp/a"));
        Ok(())
    });
}

#[test]
fn hard_links_share_contents_and_copies_do_not() {
    simulate(|| async {
        fs::write("/a", "first")?;
        fs::hard_link("/a", "/link")?;
        assert_eq!(fs::copy("/a", "/copy")?, 5);
        fs::write("/a", "2nd")?;
        fs::remove_file("/a")?;
        assert!(!fs::exists("/a"));
        assert_eq!(fs::read("/link")?, b"2nd");
        fs::rename("/copy", "/link")?;
        assert_eq!(fs::read("/link")?, b"first");
        Ok(())
    });
}

#[test]
fn directories_are_created_listed_in_order_and_removed() {
    simulate(|| async {
        fs::create_dir_all("/d/b")?;
        fs::create_dir_all("/d/b")?;
        assert!(fs::create_dir("/d").is_err());
        fs::write("/d/a", "data")?;

        let entries = fs::read_dir("/tmp/../d")?.collect::<Result<Vec<_>, _>>()?;
        assert!(entries.iter().map(fs::DirEntry::file_name).eq(["a", "b"]));
        assert_eq!(entries[0].path(), Path::new("/tmp/../d/a"));
        assert_eq!(entries[0].metadata()?.len(), 4);
        assert!(entries[1].file_type()?.is_dir() && !entries[1].metadata()?.is_file());

        assert!(fs::remove_dir("/d").is_err());
        fs::remove_dir("/d/b")?;
        fs::remove_dir_all("/d")?;
        assert!(!fs::exists("/d"));
        Ok(())
    });
}

#[test]
fn permissions_are_stored() {
    simulate(|| async {
        let mode = || fs::metadata("/a").unwrap().permissions().mode() & 0o777;
        let file = File::create("/a")?;
        assert_eq!(mode(), 0o644);
        file.set_permissions(PermissionsExt::from_mode(0o600))?;
        assert_eq!(mode(), 0o600);
        fs::set_permissions("/a", PermissionsExt::from_mode(0o400))?;
        assert_eq!(mode(), 0o400);
        Ok(())
    });
}

#[test]
fn only_the_modification_time_follows_writes() {
    simulate(|| async {
        let file = File::create("/a")?;
        let created = file.metadata()?.created()?;
        sleep(Duration::from_secs(2)).await;
        fs::write("/a", "data")?;
        fs::read("/a")?;
        let metadata = file.metadata()?;
        assert_eq!((metadata.created()?, metadata.accessed()?), (created, created));
        assert_eq!(metadata.modified()?, created + Duration::from_secs(2));

        let earlier = UNIX_EPOCH + Duration::from_secs(1_000_000_000);
        file.set_modified(earlier)?;
        assert_eq!(fs::metadata("/a")?.modified()?, earlier);
        Ok(())
    });
}
