/** The secrets of the recorded clouds. They are public test values, and protect nothing. */

export const password = "a public password, only for a record"

// Waiting email and one-time codes are encrypted with it.
process.env["DISTRI_SECRET"] = "A public secret, only for the record of 0.3.0"

// With a cloud key, several nodes of 0.3.0 do not migrate by themselves.
delete process.env["DISTRI_KEY"]
