//! Signatures against published test vectors, and the settings of an endpoint.
