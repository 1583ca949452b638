/**
 * The key of `Client` in a context, for code that must not load that class. If no layer provides `Client`,
 * Effect's error shows only the key, so the key includes the fix.
 */
export const clientKey = "@distri/core/client/Client, which Client.layer({ seeds }) provides"
