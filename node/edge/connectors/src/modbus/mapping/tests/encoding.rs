//! Properties of the encoding of numbers, and of the blocks in which they are read.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::block;
use crate::modbus::mapping::address::{end, merged};
use crate::modbus::mapping::slot::{Bits, Slot, Type, WordOrder};
use crate::modbus::register::{Block, Register, Registers, Table};

const FIRST: Register = Register { table: Table::Holding, address: 7 };

/// Each type, with the least number that it holds and the first one that is too large.
const INTEGERS: [(Type, i128, i128); 6] = [
    (Type::U16, 0, 1 << 16),
    (Type::I16, -(1 << 15), 1 << 15),
    (Type::U32, 0, 1 << 32),
    (Type::I32, -(1 << 31), 1 << 31),
    (Type::U64, 0, 1 << 64),
    (Type::I64, -(1 << 63), 1 << 63),
];

fn slot(r#type: Type, is_low_first: bool, swap_bytes: bool) -> Slot {
    let word_order = if is_low_first { WordOrder::LowFirst } else { WordOrder::HighFirst };
    Slot { first: FIRST, r#type, word_order, swap_bytes, bits: None }
}

fn written(slot: Slot, number: f64) -> Option<Vec<u16>> {
    Some(slot.write(slot.encode(number)?, &Registers::default())?.words)
}

fn values() -> impl Strategy<Value = Vec<Block>> {
    let addresses = prop_oneof![0_u16..40, 65_500_u16..=65_532];
    let value = (select(vec![Table::Input, Table::Holding]), addresses, select(vec![1_u16, 2, 4]));
    prop::collection::vec(value.prop_map(|(table, address, count)| block(table, address, count)), 1..30)
}

fn contains(outer: Block, inner: Block) -> bool {
    outer.first.table == inner.first.table && outer.first <= inner.first && end(inner) <= end(outer)
}

#[test]
fn the_four_orders_put_bytes_where_vendors_do() {
    let orders = [(false, false), (true, false), (false, true), (true, true)];
    let words = orders.map(|(low, swap)| written(slot(Type::U32, low, swap), f64::from(0x0A0B_0C0D_u32)).unwrap());
    assert_eq!(words, [[0x0A0B, 0x0C0D], [0x0C0D, 0x0A0B], [0x0B0A, 0x0D0C], [0x0D0C, 0x0B0A]]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn an_integer_round_trips_or_is_refused(
        integers in select(INTEGERS.to_vec()),
        orders in any::<[bool; 2]>(),
        sign in select(vec![-1_i128, 1]),
        power in 0_u32..67,
        step in -2_i128..3,
    ) {
        let (of, least, too_large) = integers;
        let slot = slot(of, orders[0], orders[1]);
        let number = (sign * (1_i128 << power) + step) as f64;
        let fits = (least as f64..too_large as f64).contains(&number);
        let read = written(slot, number).map(|words| slot.decode(slot.content(&words)));
        prop_assert_eq!(read, fits.then_some(number));
    }

    #[test]
    fn a_float_round_trips(
        of in select(vec![Type::F32, Type::F64]),
        orders in any::<[bool; 2]>(),
        digits in -999_999_i32..999_999,
    ) {
        let slot = slot(of, orders[0], orders[1]);
        let number = f64::from(digits) / 100.0;
        prop_assert_eq!(slot.decode(slot.content(&written(slot, number).unwrap())), number);
    }

    #[test]
    fn writing_bits_changes_no_others(
        before in any::<[u16; 2]>(),
        orders in any::<[bool; 2]>(),
        lowest in 0_u16..24,
        count in 1_u16..9,
        content in 0_u64..256,
    ) {
        let slot = Slot { bits: Some(Bits { lowest, count }), ..slot(Type::I32, orders[0], orders[1]) };
        let content = content & slot.content_max();
        let mut registers = Registers::default();
        registers.insert(FIRST, &before);
        let after = slot.write(content, &registers).unwrap().words;
        prop_assert_eq!(slot.content(&after), content);
        let changed = slot.whole().content(&before) ^ slot.whole().content(&after);
        prop_assert_eq!(changed & !(slot.content_max() << lowest), 0);
    }

    #[test]
    fn merged_blocks_contain_each_value_completely_and_no_unused_register(values in values(), count_max in 4_u16..20) {
        let blocks = merged(values.clone(), count_max);
        for value in &values {
            prop_assert!(blocks.iter().any(|block| contains(*block, *value)));
        }
        for Block { first, count } in &blocks {
            prop_assert!(*count <= count_max);
            for offset in 0..*count {
                let register = block(first.table, first.address + offset, 1);
                prop_assert!(values.iter().any(|value| contains(*value, register)));
            }
        }
        for pair in blocks.windows(2).filter(|pair| pair[0].first.table == pair[1].first.table) {
            let has_hole = end(pair[0]) < u32::from(pair[1].first.address);
            prop_assert!(has_hole || end(pair[1]) - u32::from(pair[0].first.address) > u32::from(count_max));
        }
    }
}
