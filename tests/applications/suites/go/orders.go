// Package orders has one planted mistake: it uses a new alias at once.
package orders

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
)

type object = map[string]any

// call sends an unsigned request, which saves compiling the SDK.
func call(operation string, input object) (object, error) {
	body, _ := json.Marshal(input)
	request, _ := http.NewRequest("POST", os.Getenv("AWS_ENDPOINT_URL_KMS"), bytes.NewReader(body))
	request.Header.Set("X-Amz-Target", "TrentService."+operation)
	request.Header.Set("Content-Type", "application/x-amz-json-1.1")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", operation, text)
	}
	var output object
	_ = json.Unmarshal(text, &output)
	return output, nil
}

// Seal makes a key with an alias, and encrypts under the alias.
func Seal(alias string) error {
	created, err := call("CreateKey", object{})
	if err != nil {
		return err
	}
	key := created["KeyMetadata"].(object)["KeyId"]
	if _, err := call("CreateAlias", object{"AliasName": alias, "TargetKeyId": key}); err != nil {
		return err
	}
	_, err = call("Encrypt", object{"KeyId": alias, "Plaintext": []byte("order")})
	return err
}
