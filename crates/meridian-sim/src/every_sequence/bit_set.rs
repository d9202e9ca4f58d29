//! A set of region indexes or material numbers.

/// A set of numbers below 32.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct BitSet(u32);

impl BitSet {
    pub fn contains(self, number: impl Into<usize>) -> bool {
        self.0 & 1 << number.into() != 0
    }

    pub fn insert(&mut self, number: impl Into<usize>) {
        self.0 |= 1 << number.into();
    }

    pub fn remove(&mut self, number: impl Into<usize>) {
        self.0 &= !(1 << number.into());
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub fn and(self, other: BitSet) -> BitSet {
        BitSet(self.0 & other.0)
    }

    pub fn or(self, other: BitSet) -> BitSet {
        BitSet(self.0 | other.0)
    }

    pub fn without(self, other: BitSet) -> BitSet {
        BitSet(self.0 & !other.0)
    }

    pub fn first(self) -> Option<u8> {
        (!self.is_empty()).then_some(self.0.trailing_zeros() as u8)
    }

    pub fn iter(mut self) -> impl Iterator<Item = u8> {
        std::iter::from_fn(move || self.first().inspect(|it| self.remove(*it)))
    }
}

impl FromIterator<u8> for BitSet {
    fn from_iter<T: IntoIterator<Item = u8>>(numbers: T) -> BitSet {
        BitSet(numbers.into_iter().fold(0, |bits, it| bits | 1 << it))
    }
}
