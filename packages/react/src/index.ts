/** The public API of `@distri/react`. */
export { AccountProvider, type AccountProviderProps } from "./Account.ts"
export { type Live, skip, useConnection, useLive, usePages } from "./Live.ts"
export { type MutationOptions, type MutationState, useMutation } from "./Mutation.ts"
export { usePresence } from "./Presence.ts"
export { DistriProvider, type ProviderProps } from "./Provider.ts"
export { type UploadState, useUpload } from "./Upload.ts"
