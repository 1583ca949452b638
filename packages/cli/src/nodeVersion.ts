/** Says why Distri does not run on this version of Node.js, and what to do. Undefined if it runs. */
export const tooOld = (version: string): string | undefined => {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  if (major >= 24 || (major === 22 && minor >= 19)) return undefined
  return `Distri needs Node.js 22.19 or 24 and later, and this is ${version}. Install a newer one, or give this project its own with "npm install --save-dev node@24": npm scripts and npx then use that.`
}
