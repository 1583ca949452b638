/** The secrets of the recorded clouds. They are public test values, and protect nothing. */

export const cloudKey = Buffer.from("A public key, only for a record.").toString("base64")

export const password = "a public password, only for a record"

// Cookies are signed with it. In a cloud without a key, it also seals the outcomes.
process.env["DISTRI_SECRET"] = "A public secret, only for the record of 0.2.0"
