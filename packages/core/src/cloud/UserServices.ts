import * as RpcGroup from "effect/rpc/RpcGroup"

export class UserServices extends RpcGroup.make() {}
