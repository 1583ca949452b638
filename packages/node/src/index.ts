/** The public API of `@distri/node`: runs Distri's nodes, clients and peers on Node.js. */
export * as DistriNode from "./DistriNode.ts"
export * as Invite from "./Invite.ts"
export * as KeyFile from "./KeyFile.ts"
export * as NodeDisk from "./NodeDisk.ts"
export * as NodeLoad from "./NodeLoad.ts"
export * as NodePeer from "./NodePeer.ts"
export * as TcpTransport from "./TcpTransport.ts"
export * as TlsTransport from "./TlsTransport.ts"
