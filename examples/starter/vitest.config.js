/** For `npm test` in this folder. A new project gets neither this file nor the tag. */
export default { test: { tags: [{ name: "long" }] } }
