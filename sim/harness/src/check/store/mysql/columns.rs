//! The types of MariaDB's columns in its binary log, and their values in the text that a query returns.

use std::collections::BTreeMap;

use holdover_history::stored_text;
use jiff::Timestamp;

/// The kinds of optional metadata in the map of a table.
const SIGNS: u64 = 1;
const NAMES: u64 = 4;
const SET_MEMBERS: u64 = 5;
const ENUM_MEMBERS: u64 = 6;

/// The bytes that some decimal digits take.
const DIGIT_BYTES: [usize; 10] = [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

/// What the log does not say about a column of fixed length, by the path of its table and its name.
pub(super) type Forms = BTreeMap<(String, String), Form>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// It ends with zeros, which the log leaves out.
    Binary,
    Uuid,
}

/// The unread part of an event.
pub(super) struct Cursor<'a>(pub(super) &'a [u8]);

impl<'a> Cursor<'a> {
    pub(super) fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    pub(super) fn little_endian(&mut self, count: usize) -> Option<u64> {
        Some(self.take(count)?.iter().rev().fold(0, |high, byte| high << 8 | u64::from(*byte)))
    }

    fn big_endian(&mut self, count: usize) -> Option<u64> {
        Some(self.take(count)?.iter().fold(0, |high, byte| high << 8 | u64::from(*byte)))
    }

    pub(super) fn length(&mut self, count: usize) -> Option<usize> {
        self.little_endian(count)?.try_into().ok()
    }

    /// The bytes after their count, which takes `count_bytes`.
    pub(super) fn counted(&mut self, count_bytes: usize) -> Option<&'a [u8]> {
        let count = self.length(count_bytes)?;
        self.take(count)
    }

    /// A number whose first byte shows its size.
    pub(super) fn packed(&mut self) -> Option<usize> {
        match self.length(1)? {
            0xfc => self.length(2),
            0xfd => self.length(3),
            0xfe => self.length(8),
            small => Some(small),
        }
    }

    /// The bytes after their [packed](Self::packed) count.
    pub(super) fn field(&mut self) -> Option<&'a [u8]> {
        let count = self.packed()?;
        self.take(count)
    }
}

pub(super) struct Column {
    pub(super) name: String,
    kind: Kind,
    is_unsigned: bool,
    form: Option<Form>,
    /// Those of an `ENUM` or a `SET`.
    members: Vec<String>,
}

#[derive(Clone, Copy)]
enum Kind {
    Integer { bytes: usize },
    Float,
    Double,
    Decimal { digits: usize, scale: usize },
    Year,
    Date,
    Timestamp { scale: usize },
    DateTime { scale: usize },
    Time { scale: usize },
    Bits { bytes: usize },
    Text { bytes_max: usize },
    Blob { count_bytes: usize },
    Enum { bytes: usize },
    Set { bytes: usize },
}

impl Kind {
    /// Takes the metadata of a type.
    fn of(code: u8, metadata: &mut Cursor<'_>) -> Option<Self> {
        let mut byte = || metadata.length(1);
        Some(match code {
            1 | 2 => Self::Integer { bytes: code.into() },
            9 => Self::Integer { bytes: 3 },
            3 => Self::Integer { bytes: 4 },
            8 => Self::Integer { bytes: 8 },
            4 => byte().and(Some(Self::Float))?,
            5 => byte().and(Some(Self::Double))?,
            246 => Self::Decimal { digits: byte()?, scale: byte()? },
            13 => Self::Year,
            10 => Self::Date,
            17 => Self::Timestamp { scale: byte()?.min(6) },
            18 => Self::DateTime { scale: byte()?.min(6) },
            19 => Self::Time { scale: byte()?.min(6) },
            16 => Self::Bits { bytes: byte()?.min(1) + byte()? },
            15 => Self::Text { bytes_max: metadata.length(2)? },
            252 | 255 => Self::Blob { count_bytes: byte()? },
            254 => match (byte()?, byte()?) {
                (247, bytes) => Self::Enum { bytes },
                (248, bytes) => Self::Set { bytes },
                // Two inverted bits of the type are the highest of the length.
                (code, low) => Self::Text { bytes_max: (!code & 0x30) << 4 | low },
            },
            _ => return None,
        })
    }

    fn has_sign(self) -> bool {
        matches!(
            self,
            Self::Integer { .. } | Self::Float | Self::Double | Self::Decimal { .. } | Self::Year
        )
    }
}

/// The columns in the rest of a table's map. `None` if a type is unknown, or they have no names.
pub(super) fn table_map(mut body: Cursor<'_>, path: &str, forms: &Forms) -> Option<Vec<Column>> {
    let codes = body.field()?;
    let mut metadata = Cursor(body.field()?);
    body.take(codes.len().div_ceil(8))?;
    let mut options = BTreeMap::new();
    while !body.0.is_empty() {
        options.insert(body.little_endian(1)?, body.field()?);
    }
    let [signs, mut names, mut sets, mut enums] = [SIGNS, NAMES, SET_MEMBERS, ENUM_MEMBERS]
        .map(|option| Cursor(options.get(&option).copied().unwrap_or_default()));
    let mut signs =
        signs.0.iter().flat_map(|byte| (0..8).rev().map(move |bit| byte >> bit & 1 == 1));
    let text = |list: &mut Cursor<'_>| Some(String::from_utf8_lossy(list.field()?).into_owned());
    let members = |list: &mut Cursor<'_>| (0..list.packed()?).map(|_| text(list)).collect();
    let column = |code: &u8| {
        let (kind, name) = (Kind::of(*code, &mut metadata)?, text(&mut names)?);
        let members: Option<_> = match kind {
            Kind::Enum { .. } => members(&mut enums),
            Kind::Set { .. } => members(&mut sets),
            _ => Some(Vec::new()),
        };
        let form = forms.get(&(path.into(), name.clone())).copied();
        let is_unsigned = kind.has_sign() && signs.next()?;
        Some(Column { name, kind, is_unsigned, form, members: members? })
    };
    codes.iter().map(column).collect()
}

impl Column {
    pub(super) fn take_value(&self, row: &mut Cursor<'_>) -> Option<String> {
        Some(match self.kind {
            Kind::Integer { bytes } if self.is_unsigned => row.little_endian(bytes)?.to_string(),
            Kind::Integer { bytes } => {
                let unused = 64 - 8 * bytes;
                ((row.little_endian(bytes)? << unused).cast_signed() >> unused).to_string()
            }
            Kind::Float => f32::from_le_bytes(row.take(4)?.try_into().ok()?).to_string(),
            Kind::Double => f64::from_bits(row.little_endian(8)?).to_string(),
            Kind::Decimal { digits, scale } => decimal(row, digits.checked_sub(scale)?, scale)?,
            Kind::Year => match row.length(1)? {
                0 => "0000".into(),
                year => (1900 + year).to_string(),
            },
            Kind::Date => {
                let date = row.little_endian(3)?;
                format!("{:04}-{:02}-{:02}", date >> 9, date >> 5 & 15, date & 31)
            }
            Kind::Timestamp { scale } => {
                let whole = match row.big_endian(4)? {
                    0 => "0000-00-00 00:00:00".into(),
                    s => {
                        Timestamp::from_second(s.cast_signed()).ok()?.strftime("%F %T").to_string()
                    }
                };
                whole + &fraction(row.big_endian(scale.div_ceil(2))?, scale)
            }
            Kind::DateTime { scale } => {
                let packed = row.big_endian(5)?;
                let (months, day) = (packed >> 22 & 0x1_ffff, packed >> 17 & 31);
                let time = time_of_day(packed & 0x1_ffff);
                let fraction = fraction(row.big_endian(scale.div_ceil(2))?, scale);
                format!("{:04}-{:02}-{day:02} {time}{fraction}", months / 13, months % 13)
            }
            Kind::Time { scale } => duration(row, scale)?,
            Kind::Bits { bytes } => stored_text::of_value(row.take(bytes)?),
            Kind::Text { bytes_max } => {
                let mut bytes = row.counted(if bytes_max > 255 { 2 } else { 1 })?.to_vec();
                if self.form.is_some() {
                    bytes.resize(bytes_max, 0);
                }
                match self.form {
                    Some(Form::Uuid) => uuid(&bytes)?,
                    Some(Form::Binary) | None => stored_text::of_value(&bytes),
                }
            }
            Kind::Blob { count_bytes } => stored_text::of_value(row.counted(count_bytes)?),
            Kind::Enum { bytes } => match row.length(bytes)?.checked_sub(1) {
                Some(place) => self.members.get(place)?.clone(),
                None => String::new(),
            },
            Kind::Set { bytes } => {
                let bits = row.little_endian(bytes)?;
                let own = self.members.iter().zip(0..64).filter(|(_, bit)| bits >> bit & 1 == 1);
                own.map(|(member, _)| member.as_str()).collect::<Vec<_>>().join(",")
            }
        })
    }
}

fn uuid(bytes: &[u8]) -> Option<String> {
    let parts = [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| bytes.get(part).map(hex::encode));
    Some(parts.into_iter().collect::<Option<Vec<_>>>()?.join("-"))
}

/// Each side of the point has groups of nine digits, and a shorter one at its outer end. All bits of a negative number
/// are inverted, and the first bit once more.
fn decimal(row: &mut Cursor<'_>, whole_digits: usize, scale: usize) -> Option<String> {
    let full = |digits: usize| std::iter::repeat_n(9, digits / 9);
    let whole = [whole_digits % 9].into_iter().chain(full(whole_digits));
    let groups: Vec<_> = whole.chain(full(scale)).chain([scale % 9]).filter(|n| *n > 0).collect();
    let mut bytes = row.take(groups.iter().map(|digits| DIGIT_BYTES[*digits]).sum())?.to_vec();
    let is_negative = *bytes.first()? < 0x80;
    bytes[0] ^= 0x80;
    let bytes: Vec<_> = bytes.iter().map(|byte| if is_negative { !byte } else { *byte }).collect();
    let mut rest = Cursor(&bytes);
    let group = |digits: usize| Some(format!("{:0digits$}", rest.big_endian(DIGIT_BYTES[digits])?));
    let text = groups.into_iter().map(group).collect::<Option<String>>()?;
    let (whole, fraction) = text.split_at_checked(whole_digits)?;
    let (sign, point) = (if is_negative { "-" } else { "" }, if scale > 0 { "." } else { "" });
    Some(format!("{sign}{:0>1}{point}{fraction}", whole.trim_start_matches('0')))
}

/// A `TIME` is one number with its fraction, from which half of its range is subtracted.
fn duration(row: &mut Cursor<'_>, scale: usize) -> Option<String> {
    let fraction_bits = 8 * scale.div_ceil(2);
    let (stored, zero) = (row.big_endian(3 + scale.div_ceil(2))?, 1 << (23 + fraction_bits));
    let size = stored.abs_diff(zero);
    let sign = if stored < zero { "-" } else { "" };
    let fraction = fraction(size & ((1 << fraction_bits) - 1), scale);
    Some(format!("{sign}{}{fraction}", time_of_day(size >> fraction_bits)))
}

fn time_of_day(packed: u64) -> String {
    format!("{:02}:{:02}:{:02}", packed >> 12, packed >> 6 & 63, packed & 63)
}

/// Each byte stands for two digits.
fn fraction(stored: u64, scale: usize) -> String {
    if scale == 0 {
        return String::new();
    }
    let digits = format!("{stored:0width$}", width = scale.next_multiple_of(2));
    format!(".{digits:.scale$}")
}
