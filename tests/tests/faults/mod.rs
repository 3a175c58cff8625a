//! The effects of each fault on ordinary host code.

mod by_hand;
mod chaos;
mod clock;
mod data;
mod gone;
mod hold;
mod http2;
mod message;
mod network;
mod process;
mod proxy;
pub(crate) mod sample;
mod scene;
mod stop;
mod triggered;
