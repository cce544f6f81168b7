package console

import "fmt"

// customerSchema returns an Avro schema with further fields.
func customerSchema(more string) string {
	return fmt.Sprintf(`{"type": "record", "name": "Customer", "namespace": "shop", "fields": [
  {"name": "name", "type": "string"}%s
]}`, more)
}

func (u tour) schemas() {
	u.createTopic(u.t, "customers", 1, 3)
	u.follow("Schemas")
	u.see("No schemas yet")
	u.audit("schemas-empty")
	u.follow("Register schema")
	u.fill("Subject", "customers-value", "Schema", customerSchema(""))
	u.follow("Check compatibility", "Register")
	u.see("version 1 of customers-value, with ID 1")

	u.follow("Register version")
	u.fill("Schema", customerSchema(`, {"name": "country", "type": "string"}`))
	u.follow("Check compatibility")
	u.see("Not compatible", "country")
	u.audit("schema-register")
	u.fill("Schema", customerSchema(`, {"name": "country", "type": "string", "default": "GB"}`))
	u.follow("Check compatibility")
	u.see("Nothing is registered yet")
	u.follow("Register")
	u.see("version 2 of customers-value, with ID 2")
	u.audit("schema")
	u.follow("Change the compatibility")
	u.click("FULL: both directions, with the latest version")
	u.audit("schema-compatibility")
	u.follow("Set compatibility", "Compare versions")
	u.see("Version 1", "Version 2", `"default": "GB"`)
	u.audit("schema-compare")
	u.follow("Schemas")
	u.see("customers-value Avro FULL 2")
	u.audit("schemas")

	u.openRecords("customers", "This topic has no records")
	u.follow("Produce a record")
	u.choose("Format of the value", "JSON, encoded by a schema")
	u.fill("Value", `{"name": "Ada", "country": "GB"}`)
	u.follow("Produce")
	u.wantRecord("customers", 0, "", "\x00\x00\x00\x00\x02\x06Ada\x04GB")
	u.see("Schema id 2", `"name": "Ada"`)

	u.open("schemas/customers-value/delete")
	u.audit("schema-delete")
	u.fill("Type customers-value to confirm", "customers-value")
	u.follow("Delete subject")
	u.open("schemas")
	u.see("No schemas yet")
}
