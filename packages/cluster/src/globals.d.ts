/** Declares a Web API that every supported runtime has, but that TypeScript's ES library lacks. */
declare global {
  class TextEncoder {
    encode(text: string): Uint8Array<ArrayBuffer>
  }
}

export {}
