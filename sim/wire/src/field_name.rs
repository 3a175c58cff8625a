//! The words in the name of a field or variable, and the lists of those that name a credential.
//!
//! There are two degrees of caution. A report must stay readable, so it hides what [`is_credential`]. A file that
//! users commit leaves out all that [`may_be_credential`], because a needless variable costs little.

/// A shorter value is more likely a name than a token.
const TOKEN_CHARS_MIN: usize = 8;

/// More letters and digits in a row than a word or a part of a UUID has.
const RANDOM_RUN_MIN: usize = 16;

/// The shortest number of a payment card.
const CARD_DIGITS_MIN: usize = 13;

/// How often a field with a word in its name holds a credential, the surest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likelihood {
    Certain,
    /// It may be a counter, as a fencing token is.
    Likely,
    /// It may also be an option, as in `--auth=password`.
    Possible,
    /// It mostly names a record, a path or a queue.
    Rare,
}

/// Where a word must be in a name, whose separators are ignored.
#[derive(Clone, Copy)]
enum Place {
    Anywhere,
    End,
    /// It is also the end of other words, as in `bypass` and `spin`.
    LastWord,
}

type Entry = (&'static str, Place, Likelihood);

const CREDENTIALS: [Entry; 26] = {
    use Likelihood::{Certain, Likely, Possible, Rare};
    use Place::{Anywhere, End, LastWord};
    [
        ("credential", Anywhere, Certain),
        ("passphrase", Anywhere, Certain),
        ("passwd", Anywhere, Certain),
        ("password", Anywhere, Certain),
        ("secret", Anywhere, Certain),
        ("accesskey", End, Certain),
        ("accountkey", End, Certain),
        ("apikey", End, Certain),
        ("cardnumber", End, Certain),
        ("pincode", End, Certain),
        ("privatekey", End, Certain),
        ("cvc", LastWord, Certain),
        ("cvv", LastWord, Certain),
        ("otp", LastWord, Certain),
        ("pin", LastWord, Certain),
        ("pwd", LastWord, Certain),
        ("token", End, Likely),
        ("sig", LastWord, Likely),
        ("signature", End, Possible),
        ("assertion", LastWord, Possible),
        ("auth", LastWord, Possible),
        ("card", LastWord, Possible),
        ("pass", LastWord, Possible),
        ("pat", LastWord, Possible),
        ("authorization", End, Rare),
        ("key", End, Rare),
    ]
};

/// The further words of the higher degree of caution.
const DOUBTFUL: [Entry; 35] = {
    use Likelihood::{Certain, Possible, Rare};
    use Place::{Anywhere, End, LastWord};
    [
        ("passw", Anywhere, Certain),
        ("accesscode", End, Certain),
        ("authcode", End, Certain),
        ("authorizationcode", End, Certain),
        ("backupcode", End, Certain),
        ("cardcode", End, Certain),
        ("ccnum", End, Certain),
        ("ccnumber", End, Certain),
        ("mfacode", End, Certain),
        ("mnemonic", End, Certain),
        ("onetimecode", End, Certain),
        ("otpcode", End, Certain),
        ("passcode", End, Certain),
        ("recoverycode", End, Certain),
        ("recoveryphrase", End, Certain),
        ("securityanswer", End, Certain),
        ("securitycode", End, Certain),
        ("seedphrase", End, Certain),
        ("verificationcode", End, Certain),
        ("authorization", LastWord, Certain),
        ("csc", LastWord, Certain),
        ("jsessionid", LastWord, Certain),
        ("pass", LastWord, Certain),
        ("phpsessid", LastWord, Certain),
        ("pw", LastWord, Certain),
        ("totp", LastWord, Certain),
        ("cookie", End, Possible),
        ("dsn", End, Possible),
        ("jwt", End, Possible),
        ("pass", End, Possible),
        ("pepper", End, Possible),
        ("pw", End, Possible),
        ("salt", End, Possible),
        ("webhook", End, Rare),
        ("webhookurl", End, Rare),
    ]
};

/// The words of a name in any case style, in lower case.
pub fn split(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut last = ' ';
    for letter in name.chars() {
        if letter.is_uppercase() && last.is_lowercase() {
            spaced.push(' ');
        }
        spaced.extend(letter.to_lowercase());
        last = letter;
    }
    let parts = spaced.split(|letter: char| !letter.is_alphanumeric());
    parts.filter(|word| !word.is_empty()).map(Into::into).collect()
}

fn likelihood(words: &[String]) -> Option<Likelihood> {
    likelihood_in(&CREDENTIALS, words)
}

/// Also reads `pw2` and `backup_codes` as the names that they number.
fn cautious_likelihood(name: &str) -> Option<Likelihood> {
    let stem = name.trim_end_matches(|letter: char| !letter.is_alphabetic());
    let forms = [stem, stem.strip_suffix(['s', 'S']).unwrap_or(stem)].map(split);
    forms
        .iter()
        .flat_map(|words| [likelihood(words), likelihood_in(&DOUBTFUL, words)])
        .flatten()
        .min()
}

fn likelihood_in(entries: &[Entry], words: &[String]) -> Option<Likelihood> {
    let last = words.last()?;
    let joined = words.concat();
    let found = entries.iter().filter(|(word, place, _)| match place {
        Place::Anywhere => joined.contains(word),
        Place::End => joined.ends_with(word),
        Place::LastWord => last == word,
    });
    found.map(|(.., likelihood)| *likelihood).min()
}

/// Whether a name may be that of a credential, as `STRIPE_KEY` is.
pub fn suggests_credential(name: &str) -> bool {
    likelihood(&split(name)).is_some()
}

/// Whether a field may be a credential or a part of one, as `card.exp_month` is.
pub fn is_within_credential(name: &str) -> bool {
    let words = split(name);
    // No entry of the list has more than two words.
    (1..=words.len()).any(|end| likelihood(&words[end.saturating_sub(2)..end]).is_some())
}

/// Whether a setting within a connection string or an argument is a credential. Its value is then masked
/// wherever it occurs, so `--password-file` must not count.
pub fn is_credential_setting(name: &str) -> bool {
    let joined = split(name).concat();
    let mut sure = CREDENTIALS.iter().filter(|(.., likelihood)| *likelihood <= Likelihood::Likely);
    sure.any(|(word, ..)| joined.ends_with(word))
}

/// Whether a field holds a credential. A report needs `token=33` and `key=order-7` to be understood, so the
/// value decides if the name leaves a doubt.
pub fn is_credential(name: &str, value: &str) -> bool {
    let words = split(name);
    likelihood(&words).is_some_and(|likelihood| value_confirms(likelihood, &words, value))
}

/// Whether a word within data, such as `smtp_password` in a row of settings, says that a credential is beside it.
pub fn announces_credential(word: &str) -> bool {
    suggests_credential(word) && (is_credential_setting(word) || is_credential(word, "any"))
}

/// Like [`suggests_credential`], with the higher degree of caution.
pub fn may_name_credential(name: &str) -> bool {
    name != "PWD" && cautious_likelihood(name).is_some()
}

/// Like [`is_credential`], with the higher degree of caution.
pub fn may_be_credential(name: &str, value: &str) -> bool {
    value.contains("PRIVATE KEY-----")
        || cautious_likelihood(name)
            .is_some_and(|likelihood| value_confirms(likelihood, &split(name), value))
}

/// Whether a value with this name, or the part of a key that follows it, lets its holder in.
pub fn grants_access(name: &str) -> bool {
    let name = split(name).concat();
    let endings =
        ["token", "session", "sessionid", "sessid", "apikey", "recoverycode", "backupcode"];
    matches!(&*name, "sess" | "sid")
        || endings.iter().any(|ending| name.trim_end_matches('s').ends_with(ending))
}

/// Whether a value has more letters and digits in a row than a word or a UUID.
pub fn has_random_run(value: &str) -> bool {
    value
        .split(|letter: char| !letter.is_ascii_alphanumeric())
        .any(|run| run.len() >= RANDOM_RUN_MIN)
}

fn value_confirms(likelihood: Likelihood, words: &[String], value: &str) -> bool {
    let last = words.last().map_or("", String::as_str);
    match likelihood {
        Likelihood::Certain => {
            let is_directory = last == "pwd" && value.starts_with('/');
            !value.is_empty() && last != "id" && !is_directory
        }
        Likelihood::Likely | Likelihood::Possible if value.parse::<f64>().is_ok() => {
            last == "card" && value.len() >= CARD_DIGITS_MIN
        }
        Likelihood::Likely | Likelihood::Possible => value.chars().count() >= TOKEN_CHARS_MIN,
        Likelihood::Rare => {
            has_random_run(value)
                && !value.contains([' ', ':'])
                && !words.iter().any(|word| word.starts_with("idempoten"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RANDOM: &str = "dummy_4eC39HqLyjWDarjtT1";

    #[test]
    fn each_word_names_a_credential_in_any_case_style() {
        for (word, ..) in CREDENTIALS {
            for name in [word.into(), format!("user.{word}"), format!("X-{}", word.to_uppercase())]
            {
                assert!(is_credential(&name, RANDOM) && suggests_credential(&name), "{name}");
            }
        }
        for name in ["pin", "apiKey", "PGPASSWORD", "password_confirmation", "card[number]"] {
            assert!(is_credential(name, "4711"), "{name}");
        }
        assert!(is_credential("card", "4242424242424242"));
    }

    #[test]
    fn the_higher_degree_of_caution_includes_the_lower() {
        for (word, ..) in CREDENTIALS.iter().chain(&DOUBTFUL) {
            for name in [format!("my_{word}"), format!("{word}2"), format!("user[{word}s][]")] {
                assert!(may_be_credential(&name, RANDOM) && may_name_credential(&name), "{name}");
            }
        }
        for (name, value) in [("bypass", "1"), ("salt", "a pinch"), ("max_tokens", "100")] {
            assert!(!may_be_credential(name, value), "{name}");
        }
    }

    #[test]
    fn other_meanings_of_the_words_are_no_credentials() {
        for name in
            ["spin", "bypass", "compat", "discard", "author", "signal", "token_type", "OLDPWD"]
        {
            assert!(!suggests_credential(name), "{name}");
        }
        for (name, value) in [
            ("token", "1767225600000000"),
            ("pass", "second"),
            ("card", "7"),
            ("key", "123e4567-e89b-12d3-a456-426614174000"),
            ("key", "cart:0123456789abcdef0123"),
            ("authorization", "approved"),
            ("Idempotency-Key", RANDOM),
            ("secret_id", RANDOM),
            ("PWD", "/srv/shop"),
        ] {
            assert!(!is_credential(name, value), "{name}={value}");
        }
        for name in ["--password-file", "--auth", "routing_key"] {
            assert!(!is_credential_setting(name), "{name}");
        }
    }
}
