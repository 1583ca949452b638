/** Checks the options of a peer and of its methods (OP1). */
import * as Options from "@distri/rpc/base/Options"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type {
  AccessOptions,
  CatalogFilter,
  GrantChange,
  GrantOptions,
  PublishOptions
} from "./Operations.ts"

export const findInPublish = Options.issueFinder<PublishOptions>("publishInfo", {
  keep: (keep) => typeof keep === "function" || "a function, such as () => true"
})

export const findInGrant = Options.issueFinder<GrantOptions>("grantResource", { expires: true })

export const findInChange = Options.issueFinder<GrantChange>("updatePermissions", {
  views: true,
  expires: true,
  revoke: Options.boolean
})

export const checkAccess = Options.checker<AccessOptions>("accessResource", {
  onProgress: Options.callback
})

export const checkFilter = Options.checker<CatalogFilter>("fetchCatalog", {
  owner: true,
  name: Options.text
})

export const checkCall = Options.checker<Pick<CallOptions, "timeout">>(
  "a call of a peer",
  { timeout: true },
  {
    synonyms: {
      idempotencyKey: "a peer has no database that could keep it; put an id into the payload"
    }
  }
)
