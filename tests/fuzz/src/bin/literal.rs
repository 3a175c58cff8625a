//! A program's output, in which events may be maps of Python, JavaScript, Ruby or Go.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let mut decoder = holdover_logs::Decoder::default().with_literals();
    for line in data.split(|byte| *byte == b'\n') {
        decoder.push_line(line, |_| ());
    }
    decoder.finish(|_| ());
});
