/** Loads the files of `examples/conduit`. They are outside this package, so their types cannot be imported. */
export const exampleUrl = (file: string) =>
  new URL(`../../../examples/conduit/${file}`, import.meta.url)

export const importExample = (file: string) => import(exampleUrl(file).href)
