//! Fingerprints of a value under every permutation of operations.
//!
//! A value is serialized once into a pattern of operation names and hashes of the data between
//! them. The pattern yields a fingerprint for each permutation without building the permuted value.
//! Because it uses `Serialize`, a field added to a role is covered automatically.
//!
//! A permutation reorders collections that are sorted by name. The entries of maps and of
//! [unordered sets](crate::unordered) are therefore combined by addition.

use std::fmt;
use std::hash::Hasher;
use std::slice::Iter;

use serde::ser::{self, Serialize, Serializer};

use crate::check::intern::{QuickHasher, QuickMap, mix};
use crate::check::reduction::symmetry::Symmetry;
use crate::check::space::NONE;
use crate::unordered;

const DIGEST_BYTES: usize = 32;

#[derive(Clone, Copy, Debug)]
enum Piece {
    /// A hash of data that no permutation changes.
    Plain(u64),
    /// A string or digest that names an operation, as an offset into [`Names`].
    Name(u32),
    /// This many unordered entries follow.
    Entries(u32),
    /// The end of an entry.
    End,
}

/// A cache of the fingerprints of strings and digests.
#[derive(Default)]
pub(crate) struct Names {
    /// The offset of each one's fingerprints, or [`NONE`] if no permutation changes it.
    known: QuickMap<u64, u32>,
    fingerprints: Vec<u64>,
}

impl Names {
    fn piece(&mut self, symmetry: &Symmetry, text: &[u8]) -> Piece {
        let own = hash(text);
        let start = *self.known.entry(own).or_insert_with(|| {
            let permuted = symmetry.permute_text(text);
            if permuted.iter().all(|other| other == text) {
                return NONE;
            }
            let start = u32::try_from(self.fingerprints.len()).expect("fewer than 2^32 names");
            self.fingerprints.push(own);
            self.fingerprints.extend(permuted.iter().map(|other| hash(other)));
            start
        });
        if start == NONE { Piece::Plain(own) } else { Piece::Name(start) }
    }
}

fn hash(text: &[u8]) -> u64 {
    let mut hasher = QuickHasher::default();
    hasher.write(text);
    mix(hasher.finish(), text.len() as u64)
}

fn chain_hash(hash: u64, next: u64) -> u64 {
    mix(hash.rotate_left(5) ^ next, 0x9e6c_63d0_676a_9a99)
}

/// A serialized value.
pub(crate) struct Pattern<'a> {
    symmetry: &'a Symmetry,
    names: &'a mut Names,
    pieces: Vec<Piece>,
    /// The digest being serialized, and the number of bytes so far.
    digest: Option<([u8; DIGEST_BYTES], usize)>,
    /// Whether the next sequence is an unordered set.
    is_unordered: bool,
}

impl<'a> Pattern<'a> {
    pub(crate) fn of(symmetry: &'a Symmetry, names: &'a mut Names, value: &impl Serialize) -> Self {
        let (pieces, digest, is_unordered) = (Vec::with_capacity(256), None, false);
        let mut pattern = Self { symmetry, names, pieces, digest, is_unordered };
        value.serialize(&mut pattern).expect("states are serializable");
        pattern
    }

    /// The value's fingerprint under the identity and then under each permutation. Never 0.
    pub(crate) fn fingerprints(&self) -> impl Iterator<Item = u64> {
        (0..=self.symmetry.permutations().len())
            .map(|permutation| self.entry(&mut self.pieces.iter(), permutation).max(1))
    }

    fn entry(&self, pieces: &mut Iter<'_, Piece>, permutation: usize) -> u64 {
        let mut hash = 0;
        while let Some(piece) = pieces.next() {
            let next = match *piece {
                Piece::Plain(word) => word,
                Piece::Name(start) => self.names.fingerprints[start as usize + permutation],
                Piece::Entries(count) => (0..count)
                    .map(|_| self.entry(pieces, permutation))
                    .fold(u64::from(count), u64::wrapping_add),
                Piece::End => break,
            };
            hash = chain_hash(hash, next);
        }
        hash
    }

    fn plain(&mut self, word: u64) {
        match self.pieces.last_mut() {
            Some(Piece::Plain(before)) => *before = chain_hash(*before, word),
            _ => self.pieces.push(Piece::Plain(word)),
        }
    }

    fn text(&mut self, text: &[u8]) {
        match self.names.piece(self.symmetry, text) {
            Piece::Plain(word) => self.plain(word),
            name => self.pieces.push(name),
        }
    }
}

/// The serializer for a compound value.
pub(crate) struct Parts<'b, 'a> {
    pattern: &'b mut Pattern<'a>,
    /// The index of its [`Piece::Entries`], if it is unordered.
    entries: Option<usize>,
}

impl<'b, 'a> Parts<'b, 'a> {
    fn ordered(pattern: &'b mut Pattern<'a>) -> Self {
        Self { pattern, entries: None }
    }

    fn unordered_entries(pattern: &'b mut Pattern<'a>) -> Self {
        pattern.pieces.push(Piece::Entries(0));
        let entries = Some(pattern.pieces.len() - 1);
        Self { pattern, entries }
    }

    fn part<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        value.serialize(&mut *self.pattern)
    }

    fn end_entry(&mut self) {
        if let Some(index) = self.entries
            && let Piece::Entries(count) = &mut self.pattern.pieces[index]
        {
            *count += 1;
            self.pattern.pieces.push(Piece::End);
        }
    }
}

macro_rules! plain {
    ($($name:ident($type:ty) = $word:expr,)*) => {$(
        fn $name(self, value: $type) -> Result<(), fmt::Error> {
            let word: fn($type) -> u64 = $word;
            self.plain(word(value));
            Ok(())
        }
    )*};
}

macro_rules! parts {
    ($($name:ident($($argument:ident: $type:ty),*) = $variant:expr,)*) => {$(
        fn $name(self, $($argument: $type),*) -> Result<Parts<'b, 'a>, fmt::Error> {
            let variant: Option<u32> = $variant;
            if let Some(index) = variant {
                self.plain(index.into());
            }
            Ok(Parts::ordered(self))
        }
    )*};
}

impl<'b, 'a> Serializer for &'b mut Pattern<'a> {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Parts<'b, 'a>;
    type SerializeTuple = Parts<'b, 'a>;
    type SerializeTupleStruct = Parts<'b, 'a>;
    type SerializeTupleVariant = Parts<'b, 'a>;
    type SerializeMap = Parts<'b, 'a>;
    type SerializeStruct = Parts<'b, 'a>;
    type SerializeStructVariant = Parts<'b, 'a>;

    plain! {
        serialize_bool(bool) = u64::from,
        serialize_i8(i8) = |value| value.cast_unsigned().into(),
        serialize_i16(i16) = |value| value.cast_unsigned().into(),
        serialize_i32(i32) = |value| value.cast_unsigned().into(),
        serialize_i64(i64) = i64::cast_unsigned,
        serialize_u16(u16) = u64::from,
        serialize_u32(u32) = u64::from,
        serialize_u64(u64) = |value| value,
        serialize_f32(f32) = |value| value.to_bits().into(),
        serialize_f64(f64) = f64::to_bits,
        serialize_char(char) = u64::from,
    }

    parts! {
        serialize_tuple_struct(_name: &'static str, _length: usize) = None,
        serialize_struct(_name: &'static str, _length: usize) = None,
        serialize_tuple_variant(
            _name: &'static str, index: u32, _variant: &'static str, _length: usize
        ) = Some(index),
        serialize_struct_variant(
            _name: &'static str, index: u32, _variant: &'static str, _length: usize
        ) = Some(index),
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_u8(self, value: u8) -> Result<(), fmt::Error> {
        match &mut self.digest {
            Some((bytes, length)) => {
                bytes[*length] = value;
                *length += 1;
            }
            None => self.plain(value.into()),
        }
        Ok(())
    }

    fn serialize_str(self, value: &str) -> Result<(), fmt::Error> {
        self.text(value.as_bytes());
        Ok(())
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<(), fmt::Error> {
        self.text(value);
        Ok(())
    }

    fn serialize_none(self) -> Result<(), fmt::Error> {
        self.plain(0);
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), fmt::Error> {
        self.plain(1);
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), fmt::Error> {
        Ok(())
    }

    fn serialize_unit_struct(self, _name: &'static str) -> Result<(), fmt::Error> {
        Ok(())
    }

    fn serialize_unit_variant(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
    ) -> Result<(), fmt::Error> {
        self.plain(index.into());
        Ok(())
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Result<(), fmt::Error> {
        self.is_unordered = name == unordered::NAME;
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
        value: &T,
    ) -> Result<(), fmt::Error> {
        self.plain(index.into());
        value.serialize(self)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Parts<'b, 'a>, fmt::Error> {
        if std::mem::take(&mut self.is_unordered) {
            return Ok(Parts::unordered_entries(self));
        }
        self.plain(length.ok_or(fmt::Error)? as u64);
        Ok(Parts::ordered(self))
    }

    fn serialize_tuple(self, length: usize) -> Result<Parts<'b, 'a>, fmt::Error> {
        if length == DIGEST_BYTES {
            self.digest = Some(([0; DIGEST_BYTES], 0));
        }
        Ok(Parts::ordered(self))
    }

    fn serialize_map(self, _length: Option<usize>) -> Result<Parts<'b, 'a>, fmt::Error> {
        Ok(Parts::unordered_entries(self))
    }
}

impl ser::SerializeSeq for Parts<'_, '_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        self.part(value)?;
        self.end_entry();
        Ok(())
    }

    fn end(self) -> Result<(), fmt::Error> {
        Ok(())
    }
}

impl ser::SerializeTuple for Parts<'_, '_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        self.part(value)
    }

    fn end(self) -> Result<(), fmt::Error> {
        if let Some((bytes, length)) = self.pattern.digest.take() {
            self.pattern.text(&bytes[..length]);
        }
        Ok(())
    }
}

impl ser::SerializeMap for Parts<'_, '_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), fmt::Error> {
        self.part(key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        self.part(value)?;
        self.end_entry();
        Ok(())
    }

    fn end(self) -> Result<(), fmt::Error> {
        Ok(())
    }
}

macro_rules! fields {
    ($($trait:ident::$method:ident($($name:ty)?),)*) => {$(
        impl ser::$trait for Parts<'_, '_> {
            type Ok = ();
            type Error = fmt::Error;

            fn $method<T: Serialize + ?Sized>(
                &mut self,
                $(_: $name,)?
                value: &T,
            ) -> Result<(), fmt::Error> {
                self.part(value)
            }

            fn end(self) -> Result<(), fmt::Error> {
                Ok(())
            }
        }
    )*};
}

fields! {
    SerializeTupleStruct::serialize_field(),
    SerializeTupleVariant::serialize_field(),
    SerializeStruct::serialize_field(&'static str),
    SerializeStructVariant::serialize_field(&'static str),
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::check::bounds::Bounds;
    use crate::check::system::System;
    use crate::design::Design;

    struct Bytes(&'static [u8]);

    impl Serialize for Bytes {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.serialize_bytes(self.0)
        }
    }

    #[derive(serde::Serialize)]
    struct Wrapped<T>(T);

    fn fingerprints(value: &impl Serialize) -> Vec<u64> {
        let symmetry = Symmetry::of(&System::new(&Design::default(), &Bounds::default()));
        Pattern::of(&symmetry, &mut Names::default(), value).fingerprints().collect()
    }

    #[test]
    fn every_field_affects_the_fingerprint() {
        assert_ne!(fingerprints(&Bytes(b"one")), fingerprints(&Bytes(b"two")));
        assert_ne!(fingerprints(&Wrapped(1)), fingerprints(&Wrapped(2)));
        assert_ne!(fingerprints(&(None::<u8>, Some(1))), fingerprints(&(Some(1), None::<u8>)));
        assert_ne!(
            fingerprints(&BTreeMap::from([(1, 1)])),
            fingerprints(&BTreeMap::from([(2, 1)]))
        );
    }
}
