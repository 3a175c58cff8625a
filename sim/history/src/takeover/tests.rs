//! Takeovers on literal histories.
