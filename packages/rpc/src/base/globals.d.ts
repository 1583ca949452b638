/** Declares two Web APIs that every supported runtime has, but that TypeScript's ES library lacks. */
declare global {
  class TextEncoder {
    encode(text: string): Uint8Array<ArrayBuffer>
  }
  class TextDecoder {
    constructor(label?: string, options?: { readonly fatal?: boolean })
    decode(bytes: Uint8Array, options?: { readonly stream?: boolean }): string
  }
}

export {}
