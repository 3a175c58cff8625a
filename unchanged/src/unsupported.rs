//! Keeps hosts from running unsimulated on a platform without interposition.

extern "C" fn register() {
    holdover_engine::world::machine::miss_interposer();
}

/// The loader calls each function in these sections before `main`.
// SAFETY: the sections hold pointers to functions of this type, and `register` only sets a flag.
#[used]
#[cfg_attr(target_vendor = "apple", unsafe(link_section = "__DATA,__mod_init_func"))]
#[cfg_attr(windows, unsafe(link_section = ".CRT$XCU"))]
#[cfg_attr(not(any(target_vendor = "apple", windows)), unsafe(link_section = ".init_array"))]
static REGISTER: extern "C" fn() = register;
