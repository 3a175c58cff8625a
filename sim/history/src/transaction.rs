//! Groups calls into transactions.
//!
//! A transaction lasts while its connection has uncommitted work. The decoders know that from the requests and
//! from the server's status, so it may begin without `BEGIN` and end with an error.

use std::collections::BTreeMap;

/// The indices of the calls of each transaction. A call outside any is a transaction of its own.
///
/// Each call is given as its connection, and whether its effect waits for a later commit.
pub fn transactions<C: Ord>(calls: impl IntoIterator<Item = (C, bool)>) -> Vec<Vec<usize>> {
    let mut all = Vec::<Vec<usize>>::new();
    let mut open = BTreeMap::new();
    for (index, (connection, is_uncommitted)) in calls.into_iter().enumerate() {
        let own = open.remove(&connection).unwrap_or(all.len());
        if own == all.len() {
            all.push(Vec::new());
        }
        all[own].push(index);
        if is_uncommitted {
            open.insert(connection, own);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_ends_with_the_first_call_that_leaves_nothing_uncommitted() {
        let calls =
            [('a', true), ('b', false), ('a', true), ('a', false), ('a', false), ('b', true)];
        assert_eq!(transactions(calls), [vec![0, 2, 3], vec![1], vec![4], vec![5]]);
    }
}
