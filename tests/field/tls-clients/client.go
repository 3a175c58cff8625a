// Posts with Go's default TLS settings.
package main

import (
	"fmt"
	"log"
	"net/http"
)

func main() {
	if _, err := http.Post("https://api.example/charges", "text/plain", nil); err != nil {
		log.Fatal(err)
	}
	fmt.Println("event=verified client=go")
}
