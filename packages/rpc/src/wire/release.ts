/** The version of this release. */
export const release = "0.6.0"
