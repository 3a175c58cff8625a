//! The words in the name of a field or variable, and the one list of those that name a credential.
//!
//! The list decides only what is shown. A missing word prints a value, and a needless one hides it.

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

const CREDENTIALS: [(&str, Place, Likelihood); 26] = {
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
    let last = words.last()?;
    let joined = words.concat();
    let found = CREDENTIALS.iter().filter(|(word, place, _)| match place {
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
    let Some(likelihood) = likelihood(&words) else { return false };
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
            let mut runs = value.split(|letter: char| !letter.is_ascii_alphanumeric());
            runs.any(|run| run.len() >= RANDOM_RUN_MIN)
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
