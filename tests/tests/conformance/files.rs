//! Conformance cases for files.

use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};

use crate::conformance::both;

both!(a_synced_file_is_read_back, {
    let path = directory().join("file");
    let mut file = fs::File::create(&path).unwrap();
    file.write_all(b"kept").unwrap();
    file.sync_all().unwrap();
    drop(file);
    assert_eq!(fs::read(&path).unwrap(), b"kept");
    assert_eq!(fs::metadata(&path).unwrap().len(), 4);
});

both!(a_reopened_log_appends_at_its_end, {
    let path = directory().join("log");
    let open = || fs::OpenOptions::new().read(true).append(true).create(true).open(&path).unwrap();
    for round in 0..3_u8 {
        let mut log = open();
        let mut entries = Vec::new();
        log.read_to_end(&mut entries).unwrap();
        assert_eq!(entries, (0..round).collect::<Vec<_>>());
        log.write_all(&[round]).unwrap();
        log.sync_data().unwrap();
    }
});

both!(a_torn_tail_can_be_truncated, {
    let path = directory().join("log");
    fs::write(&path, b"whole-torn").unwrap();
    let mut log = fs::OpenOptions::new().read(true).write(true).open(&path).unwrap();
    log.set_len(5).unwrap();
    log.seek(SeekFrom::End(0)).unwrap();
    log.write_all(b"+new").unwrap();
    log.sync_all().unwrap();
    assert_eq!(fs::read(&path).unwrap(), b"whole+new");
});

both!(missing_and_existing_files_give_their_errors, {
    let path = directory().join("file");
    assert_eq!(fs::File::open(&path).unwrap_err().kind(), ErrorKind::NotFound);
    let create = || fs::OpenOptions::new().write(true).create_new(true).open(&path);
    create().unwrap();
    assert_eq!(create().unwrap_err().kind(), ErrorKind::AlreadyExists);
    fs::remove_file(&path).unwrap();
    assert_eq!(fs::remove_file(&path).unwrap_err().kind(), ErrorKind::NotFound);
});

both!(a_rename_replaces, {
    let directory = directory();
    let (old, new) = (directory.join("current"), directory.join("next"));
    fs::write(&old, b"old").unwrap();
    fs::write(&new, b"new").unwrap();
    fs::rename(&new, &old).unwrap();
    assert_eq!(fs::read(&old).unwrap(), b"new");
    assert_eq!(fs::read(&new).unwrap_err().kind(), ErrorKind::NotFound);
});

both!(writing_in_the_middle_replaces, {
    let path = directory().join("file");
    fs::write(&path, b"0123456789").unwrap();
    let mut file = fs::OpenOptions::new().read(true).write(true).open(&path).unwrap();
    file.seek(SeekFrom::Start(3)).unwrap();
    file.write_all(b"abc").unwrap();
    let mut rest = String::new();
    file.read_to_string(&mut rest).unwrap();
    assert_eq!(rest, "6789");
    assert_eq!(fs::read(&path).unwrap(), b"012abc6789");
});

both!(create_truncates_an_existing_file, {
    let path = directory().join("file");
    fs::write(&path, b"something").unwrap();
    drop(fs::File::create(&path).unwrap());
    assert_eq!(fs::read(&path).unwrap(), b"");
});
