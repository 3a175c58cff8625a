//! Random secrets whose names and shapes tell nothing, and the search for them in outputs.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::ops::Range;
use std::path::Path;

use holdover_engine::random::{Seed, between, choose};

const LOWER: &str = "abcdefghijklmnopqrstuvwxyz";
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const ALPHANUMERIC: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
const BASE64: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+/";

/// Each value with `@@` for its token, the token's characters, and its least and greatest length.
const SHAPES: [(&str, &str, u64, u64); 12] = [
    ("https://chat.example/services/T01/B01/@@", LETTERS, 16, 24),
    ("@@", ALPHANUMERIC, 10, 80),
    ("@@", LOWER, 16, 24),
    ("@@", "0123456789abcdef-", 32, 36),
    ("@@", "0123456789", 12, 20),
    ("@@", "abcdefghijklmnopqrstuvw    ", 24, 40),
    ("ann:@@", ALPHANUMERIC, 12, 20),
    ("https://maps.example/v1?code=@@&lang=en", ALPHANUMERIC, 12, 40),
    ("amqp://ann:@@@queue/shop", LETTERS, 12, 20),
    (r#"{"id": 7, "seed": "@@"}"#, ALPHANUMERIC, 16, 32),
    ("first,@@,last", LETTERS, 12, 24),
    ("-----BEGIN DUMMY-----\n@@\n-----END DUMMY-----", BASE64, 64, 64),
];

/// A leak is this many characters of a token in a row, in any case.
const LEAK_CHARS: usize = 8;

pub(super) struct Dummy {
    pub(super) name: String,
    pub(super) value: String,
    /// The part of the value that is secret, and that programs also use alone.
    pub(super) token: Range<usize>,
}

impl Dummy {
    /// One of each shape. The first is a URL whose last segment looks like a word of its route.
    pub(super) fn all(seed: u64) -> Vec<Self> {
        let mut random = Seed(seed).stream("secrets");
        let mut text = |letters: &str, min, max| {
            let length = between(&mut random, min, max);
            let letters = (0..length).map(|_| char::from(*choose(&mut random, letters.as_bytes())));
            letters.collect::<String>().trim().to_owned()
        };
        let dummy = |(form, letters, min, max): (&str, &str, u64, u64)| {
            let (start, token) = (form.find("@@").unwrap(), text(letters, min, max));
            Self {
                name: text(LOWER, 6, 6).to_uppercase(),
                value: form.replacen("@@", &token, 1),
                token: start..start + token.len(),
            }
        };
        SHAPES.into_iter().map(dummy).collect()
    }

    /// Its line in a dotenv file, which a shell can read too.
    pub(super) fn assignment(&self) -> String {
        format!("{}='{}'\n", self.name, self.value)
    }
}

#[track_caller]
pub(super) fn assert_no_leak(dummies: &[Dummy], place: &str, output: &str) {
    let output = output.to_ascii_lowercase();
    for Dummy { name, value, token } in dummies {
        let token = value[token.clone()].to_ascii_lowercase();
        for start in 0..=token.len() - LEAK_CHARS {
            let part = &token[start..start + LEAK_CHARS];
            if let Some((before, after)) = output.split_once(part) {
                let before = before.rsplit(['\n', '"']).next().unwrap_or_default();
                panic!("{place} shows {name}={value}: {before:.200}{part}{after:.200}");
            }
        }
    }
}

/// Searches the names and texts of all files under `path`, and returns them.
#[track_caller]
pub(super) fn assert_no_leak_under(dummies: &[Dummy], path: &Path) -> String {
    let mut all = path.display().to_string();
    if path.is_file() {
        all += &String::from_utf8_lossy(&fs::read(path).unwrap());
        assert_no_leak(dummies, &path.display().to_string(), &all);
        return all;
    }
    assert_no_leak(dummies, "a directory's name", &all);
    for entry in fs::read_dir(path).unwrap() {
        all += &assert_no_leak_under(dummies, &entry.unwrap().path());
    }
    all
}
