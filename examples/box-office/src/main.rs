//! The real server, on port 8080:
//! `curl -d 6f9619ff-8b86-d011-b42d-00cf4fc964ff localhost:8080/seats`.

use std::path::Path;

use example_box_office::office::{Form, serve};

#[tokio::main]
async fn main() {
    if let Err(problem) = serve("0.0.0.0:8080", Path::new("seats.db"), Form::InOneStep).await {
        eprintln!("the box office closes: {problem}");
    }
}
