/** The types of exports.txt, as `node exports.ts types` prints them. Only tsc reads this. */
import * as distri from "distri"
import distri_Acceptor_Acceptor = distri.Acceptor.Acceptor
import type { AccessError as distri_AccessError } from "distri"
import type { AccessKind as distri_AccessKind } from "distri"
import type { AccessOptions as distri_AccessOptions } from "distri"
import type { Aggregated as distri_Aggregated } from "distri"
import type { AppendError as distri_AppendError } from "distri"
import distri_Backup_Backup = distri.Backup.Backup
import distri_Backup_Collection = distri.Backup.Collection
import distri_Backup_RestoreOptions = distri.Backup.RestoreOptions
import distri_Backup_Summary = distri.Backup.Summary
import type { BackupSchedule as distri_BackupSchedule } from "distri"
import distri_Batch_BatchOptions = distri.Batch.BatchOptions
import distri_Batch_Payloads = distri.Batch.Payloads
import distri_Batch_Task = distri.Batch.Task
import distri_ByteSocket_ByteSocket = distri.ByteSocket.ByteSocket
import distri_ByteSocket_Events = distri.ByteSocket.Events
import type { CallError as distri_CallError } from "distri"
import type { CallOptions as distri_CallOptions } from "distri"
import type { Callers as distri_Callers } from "distri"
import type { CatalogFilter as distri_CatalogFilter } from "distri"
import type { ChangeEvent as distri_ChangeEvent } from "distri"
import type { Changes as distri_Changes } from "distri"
import type { CloudError as distri_CloudError } from "distri"
import type { CloudNodeOptions as distri_CloudNodeOptions } from "distri"
import distri_Collection_Any = distri.Collection.Any
import distri_Collection_Client = distri.Collection.Client
import distri_Collection_Collection = distri.Collection.Collection
import distri_Collection_DeclaredReference = distri.Collection.DeclaredReference
import distri_Collection_Definition = distri.Collection.Definition
import distri_Collection_DocumentSchema = distri.Collection.DocumentSchema
import distri_Collection_Encoded = distri.Collection.Encoded
import distri_Collection_Filter = distri.Collection.Filter
import distri_Collection_IndexOf = distri.Collection.IndexOf
import distri_Collection_Options = distri.Collection.Options
import distri_Collection_Reference = distri.Collection.Reference
import distri_Collection_Storable = distri.Collection.Storable
import distri_Collection_Type = distri.Collection.Type
import distri_Collection_Upgrade = distri.Collection.Upgrade
import distri_Collection_WithReferences = distri.Collection.WithReferences
import distri_Collection_WithRules = distri.Collection.WithRules
import type { CollectionClient as distri_CollectionClient } from "distri"
import type { Concurrency as distri_Concurrency } from "distri"
import type { ConnectError as distri_ConnectError } from "distri"
import type { Connection as distri_Connection } from "distri"
import type { DbCollection as distri_DbCollection } from "distri"
import type { DbError as distri_DbError } from "distri"
import type { DbPage as distri_DbPage } from "distri"
import type { DbWritten as distri_DbWritten } from "distri"
import type { DestinationFor as distri_DestinationFor } from "distri"
import type { DiskFile as distri_DiskFile } from "distri"
import type { Documents as distri_Documents } from "distri"
import type { EngineLayer as distri_EngineLayer } from "distri"
import type { EngineServers as distri_EngineServers } from "distri"
import type { EngineStatus as distri_EngineStatus } from "distri"
import type { EntriesError as distri_EntriesError } from "distri"
import type { EntryHandler as distri_EntryHandler } from "distri"
import distri_Envelope_Sealed = distri.Envelope.Sealed
import distri_Envelope_SealedBody = distri.Envelope.SealedBody
import type { FindPeerError as distri_FindPeerError } from "distri"
import type { FollowOptions as distri_FollowOptions } from "distri"
import type { Found as distri_Found } from "distri"
import type { FrameHandler as distri_FrameHandler } from "distri"
import type { FullClient as distri_FullClient } from "distri"
import type { FusionOptions as distri_FusionOptions } from "distri"
import type { GrantChange as distri_GrantChange } from "distri"
import type { GrantError as distri_GrantError } from "distri"
import type { GrantOptions as distri_GrantOptions } from "distri"
import type { Identity as distri_Identity } from "distri"
import distri_IndexBuilds_Operation = distri.IndexBuilds.Operation
import distri_IndexBuilds_RunOptions = distri.IndexBuilds.RunOptions
import type { Limit as distri_Limit } from "distri"
import type { Limits as distri_Limits } from "distri"
import type { ListChange as distri_ListChange } from "distri"
import type { Listener as distri_Listener } from "distri"
import type { LiveError as distri_LiveError } from "distri"
import type { LiveOptions as distri_LiveOptions } from "distri"
import type { LiveQueries as distri_LiveQueries } from "distri"
import type { LiveResult as distri_LiveResult } from "distri"
import type { LoadOptions as distri_LoadOptions } from "distri"
import type { LoadReport as distri_LoadReport } from "distri"
import type { Membership as distri_Membership } from "distri"
import type { More as distri_More } from "distri"
import distri_Mutation_Mutation = distri.Mutation.Mutation
import type { NodeView as distri_NodeView } from "distri"
import type { Others as distri_Others } from "distri"
import type { OutageOptions as distri_OutageOptions } from "distri"
import type { Outcome as distri_Outcome } from "distri"
import type { Page as distri_Page } from "distri"
import type { PageOptions as distri_PageOptions } from "distri"
import type { Paged as distri_Paged } from "distri"
import type { Path as distri_Path } from "distri"
import type { PeerOptions as distri_PeerOptions } from "distri"
import type { PeerStartError as distri_PeerStartError } from "distri"
import distri_PersistenceDistri_Options = distri.PersistenceDistri.Options
import distri_Presence_Any = distri.Presence.Any
import distri_Presence_Entry = distri.Presence.Entry
import distri_Presence_EntryOf = distri.Presence.EntryOf
import distri_Presence_Presence = distri.Presence.Presence
import distri_Presence_RoomOf = distri.Presence.RoomOf
import type { Proof as distri_Proof } from "distri"
import type { PublishError as distri_PublishError } from "distri"
import type { PublishOptions as distri_PublishOptions } from "distri"
import type { Published as distri_Published } from "distri"
import type { Queries as distri_Queries } from "distri"
import distri_Query_Any = distri.Query.Any
import distri_Query_DbReadError = distri.Query.DbReadError
import distri_Query_LayerOf = distri.Query.LayerOf
import distri_Query_Query = distri.Query.Query
import distri_Query_Result = distri.Query.Result
import distri_Query_Subscription = distri.Query.Subscription
type distri_RaftLog_MemberState = distri.RaftLog.MemberState
type distri_RaftLog_Options = distri.RaftLog.Options
import distri_RateLimiterDistri_Options = distri.RateLimiterDistri.Options
import type { ReadOptions as distri_ReadOptions } from "distri"
import type { Repeat as distri_Repeat } from "distri"
import type { RequestError as distri_RequestError } from "distri"
import type { ResourceSource as distri_ResourceSource } from "distri"
import type { Returned as distri_Returned } from "distri"
import type { RunTransaction as distri_RunTransaction } from "distri"
import type { Scored as distri_Scored } from "distri"
import type { SendOptions as distri_SendOptions } from "distri"
import distri_Service_Any = distri.Service.Any
import distri_Service_AnyStreaming = distri.Service.AnyStreaming
import distri_Service_CallerPayload = distri.Service.CallerPayload
import distri_Service_Declared = distri.Service.Declared
import distri_Service_DeclaredMiddleware = distri.Service.DeclaredMiddleware
import distri_Service_Error = distri.Service.Error
import distri_Service_GivenByNode = distri.Service.GivenByNode
import distri_Service_Item = distri.Service.Item
import distri_Service_MiddlewareOf = distri.Service.MiddlewareOf
import distri_Service_Payload = distri.Service.Payload
import distri_Service_Provided = distri.Service.Provided
import distri_Service_ProvidedByNode = distri.Service.ProvidedByNode
import distri_Service_Sent = distri.Service.Sent
import distri_Service_Service = distri.Service.Service
type distri_Service_ServiceOptions = distri.Service.ServiceOptions
import distri_Service_StreamError = distri.Service.StreamError
import distri_Service_StreamServices = distri.Service.StreamServices
type distri_Service_StreamedFile = distri.Service.StreamedFile
import distri_Service_Streaming = distri.Service.Streaming
import distri_Service_Success = distri.Service.Success
import distri_Service_Traits = distri.Service.Traits
import type { SetState as distri_SetState } from "distri"
import type { StorageOpenError as distri_StorageOpenError } from "distri"
import type { StoredObject as distri_StoredObject } from "distri"
import type { StreamError as distri_StreamError } from "distri"
import type { Ticket as distri_Ticket } from "distri"
type distri_Topic_EventInfo = distri.Topic.EventInfo
import distri_Topic_Topic = distri.Topic.Topic
import type { Transaction as distri_Transaction } from "distri"
import type { TransactionCollection as distri_TransactionCollection } from "distri"
import type { TransactionOptions as distri_TransactionOptions } from "distri"
import type { TransactionWrite as distri_TransactionWrite } from "distri"
import distri_TransportLimits_TransportLimits = distri.TransportLimits.TransportLimits
import type { UpdateError as distri_UpdateError } from "distri"
import distri_Upload_Upload = distri.Upload.Upload
import distri_User_Any = distri.User.Any
import distri_User_Definition = distri.User.Definition
import distri_User_Identifier = distri.User.Identifier
import distri_User_Optional = distri.User.Optional
import distri_User_User = distri.User.User
import distri_User_UserSchema = distri.User.UserSchema
import distri_Vector_Vector = distri.Vector.Vector
import type { Viewed as distri_Viewed } from "distri"
import type { WatchSpec as distri_WatchSpec } from "distri"
import type { WindowOptions as distri_WindowOptions } from "distri"
import type { WithPages as distri_WithPages } from "distri"
import type { WriteOptions as distri_WriteOptions } from "distri"
import * as app from "distri/app"
import app_App_App = app.App.App
type app_App_Options = app.App.Options
import * as better_auth from "distri/better-auth"
import better_auth_BetterAuth_BetterAuth = better_auth.BetterAuth.BetterAuth
import better_auth_BetterAuth_Login = better_auth.BetterAuth.Login
import better_auth_BetterAuth_Mail = better_auth.BetterAuth.Mail
import better_auth_BetterAuth_Options = better_auth.BetterAuth.Options
import * as cluster from "distri/cluster"
import cluster_ClusterDistri_OfferOptions = cluster.ClusterDistri.OfferOptions
import cluster_ClusterDistri_Options = cluster.ClusterDistri.Options
import cluster_ClusterDistri_Services = cluster.ClusterDistri.Services
import cluster_CronJob_CronJobOptions = cluster.CronJob.CronJobOptions
import cluster_Queue_ConsumeOptions = cluster.Queue.ConsumeOptions
import cluster_Queue_FailedJobInfo = cluster.Queue.FailedJobInfo
import cluster_Queue_FailureOptions = cluster.Queue.FailureOptions
import cluster_Queue_JobInfo = cluster.Queue.JobInfo
import cluster_Queue_Limits = cluster.Queue.Limits
import cluster_Queue_OfferOptions = cluster.Queue.OfferOptions
import cluster_Queue_Queue = cluster.Queue.Queue
import cluster_Queue_QueueOptions = cluster.Queue.QueueOptions
import cluster_Queue_Rate = cluster.Queue.Rate
import type { TransactOptions as cluster_TransactOptions } from "distri/cluster"
import type { DashboardOptions as dashboard_DashboardOptions } from "distri/dashboard"
import type { Credentials as gateway_Credentials } from "distri/gateway"
import type { ErrorFormat as gateway_ErrorFormat } from "distri/gateway"
import type { GatewayHandler as gateway_GatewayHandler } from "distri/gateway"
import type { GatewayLimits as gateway_GatewayLimits } from "distri/gateway"
import type { GatewayOptions as gateway_GatewayOptions } from "distri/gateway"
import type { Issue as gateway_Issue } from "distri/gateway"
import type { MountedGateway as gateway_MountedGateway } from "distri/gateway"
import type { Permission as gateway_Permission } from "distri/gateway"
import type { ProblemDetails as gateway_ProblemDetails } from "distri/gateway"
import type { User as gateway_User } from "distri/gateway"
import type { Options as GatewayClient_Options } from "distri/gateway/GatewayClient"
import type { Authenticate as Jwt_Authenticate } from "distri/gateway/Jwt"
import type { Login as Jwt_Login } from "distri/gateway/Jwt"
import type { ProviderOptions as Jwt_ProviderOptions } from "distri/gateway/Jwt"
import type { PurposeOptions as Jwt_PurposeOptions } from "distri/gateway/Jwt"
import type { PurposeTokens as Jwt_PurposeTokens } from "distri/gateway/Jwt"
import type { TokenOptions as Jwt_TokenOptions } from "distri/gateway/Jwt"
import type { Tokens as Jwt_Tokens } from "distri/gateway/Jwt"
import type { CarrierOptions as image_CarrierOptions } from "distri/image"
import type { JetStreamOptions as jetstream_JetStreamOptions } from "distri/jetstream"
import * as node from "distri/node"
type node_DistriNode_Settings = node.DistriNode.Settings
import node_Invite_Invite = node.Invite.Invite
import node_KeyFile_ClientKey = node.KeyFile.ClientKey
import node_KeyFile_CloudKey = node.KeyFile.CloudKey
import node_KeyFile_Key = node.KeyFile.Key
import node_NodePeer_Home = node.NodePeer.Home
import node_NodePeer_PeerLocation = node.NodePeer.PeerLocation
import node_Threads_ThreadsOptions = node.Threads.ThreadsOptions
import * as postgres from "distri/postgres"
import postgres_PostgresBackup_RestoreOptions = postgres.PostgresBackup.RestoreOptions
import type { PostgresOptions as postgres_PostgresOptions } from "distri/postgres"
import type { Abortable as promises_Abortable } from "distri/promises"
import type { CallOptions as promises_CallOptions } from "distri/promises"
import type { Cloud as promises_Cloud } from "distri/promises"
import type { CloudCollection as promises_CloudCollection } from "distri/promises"
import type { CloudDocuments as promises_CloudDocuments } from "distri/promises"
import type { CloudTransaction as promises_CloudTransaction } from "distri/promises"
import type { Connect as promises_Connect } from "distri/promises"
import type { ConnectOptions as promises_ConnectOptions } from "distri/promises"
import type { Connection as promises_Connection } from "distri/promises"
import type { LiveOptions as promises_LiveOptions } from "distri/promises"
import type { App as raft_App } from "distri/raft"
import type { AppResp as raft_AppResp } from "distri/raft"
import type { Batch as raft_Batch } from "distri/raft"
import type { ConfChange as raft_ConfChange } from "distri/raft"
import type { ConfChangeStep as raft_ConfChangeStep } from "distri/raft"
import type { Configuration as raft_Configuration } from "distri/raft"
import type { Entry as raft_Entry } from "distri/raft"
import type { Event as raft_Event } from "distri/raft"
import type { HardState as raft_HardState } from "distri/raft"
import type { Heartbeat as raft_Heartbeat } from "distri/raft"
import type { HeartbeatResp as raft_HeartbeatResp } from "distri/raft"
import type { IncarnationId as raft_IncarnationId } from "distri/raft"
import type { LogIndex as raft_LogIndex } from "distri/raft"
import type { LogTime as raft_LogTime } from "distri/raft"
import type { LogView as raft_LogView } from "distri/raft"
import type { Message as raft_Message } from "distri/raft"
import type { Output as raft_Output } from "distri/raft"
import type { ProgressView as raft_ProgressView } from "distri/raft"
import type { Raft as raft_Raft } from "distri/raft"
import type { RaftConfig as raft_RaftConfig } from "distri/raft"
import type { RaftView as raft_RaftView } from "distri/raft"
import type { ReadIndex as raft_ReadIndex } from "distri/raft"
import type { ReadIndexResp as raft_ReadIndexResp } from "distri/raft"
import type { RefusalReason as raft_RefusalReason } from "distri/raft"
import type { Restored as raft_Restored } from "distri/raft"
import type { Role as raft_Role } from "distri/raft"
import type { Snap as raft_Snap } from "distri/raft"
import type { SnapshotMeta as raft_SnapshotMeta } from "distri/raft"
import type { Term as raft_Term } from "distri/raft"
import type { TimeoutNow as raft_TimeoutNow } from "distri/raft"
import type { TransferLeader as raft_TransferLeader } from "distri/raft"
import type { Vote as raft_Vote } from "distri/raft"
import type { VoteResp as raft_VoteResp } from "distri/raft"
import type { AccountProviderProps as react_AccountProviderProps } from "distri/react"
import type { Live as react_Live } from "distri/react"
import type { MutationOptions as react_MutationOptions } from "distri/react"
import type { MutationState as react_MutationState } from "distri/react"
import type { ProviderProps as react_ProviderProps } from "distri/react"
import type { UploadState as react_UploadState } from "distri/react"
import type { S3Options as s3_S3Options } from "distri/s3"
import type { ServeOptions as serve_ServeOptions } from "distri/serve"
import * as simulation from "distri/simulation"
import simulation_AppendLog_Input = simulation.AppendLog.Input
import simulation_AppendLog_Log = simulation.AppendLog.Log
import simulation_AppendLog_Output = simulation.AppendLog.Output
import type { Call as simulation_Call } from "distri/simulation"
import type { DiskHooks as simulation_DiskHooks } from "distri/simulation"
import type { DiskOperation as simulation_DiskOperation } from "distri/simulation"
import simulation_KeyValue_Input = simulation.KeyValue.Input
import simulation_KeyValue_Output = simulation.KeyValue.Output
type simulation_Linearizability_LinearizationStep = simulation.Linearizability.LinearizationStep<any, any, any>
import simulation_Linearizability_Options = simulation.Linearizability.Options
type simulation_Linearizability_Placed = simulation.Linearizability.Placed<any, any, any>
type simulation_Linearizability_Report = simulation.Linearizability.Report<any, any, any>
import type { Model as simulation_Model } from "distri/simulation"
import type { Operation as simulation_Operation } from "distri/simulation"
import type { Outcome as simulation_Outcome } from "distri/simulation"
import simulation_Register_Input = simulation.Register.Input
import simulation_Register_Output = simulation.Register.Output
import simulation_Register_Primitive = simulation.Register.Primitive
type simulation_ReplicatedLogContract_ContractTest = simulation.ReplicatedLogContract.ContractTest
type simulation_ReplicatedLogContract_Engine = simulation.ReplicatedLogContract.Engine
import simulation_ReplicatedLogContract_Law = simulation.ReplicatedLogContract.Law
type simulation_ReplicatedLogContract_Limits = simulation.ReplicatedLogContract.Limits
type simulation_ReplicatedLogContract_Subject = simulation.ReplicatedLogContract.Subject
type simulation_Sim_Broken = simulation.Sim.Broken
type simulation_Sim_Check = simulation.Sim.Check<any, any>
type simulation_Sim_CheckOptions = simulation.Sim.CheckOptions
type simulation_Sim_CheckReport = simulation.Sim.CheckReport
type simulation_Sim_Client = simulation.Sim.Client<any, any>
type simulation_Sim_Exposure = simulation.Sim.Exposure
import simulation_Sim_Failure = simulation.Sim.Failure
type simulation_Sim_Fault = simulation.Sim.Fault
type simulation_Sim_FaultPlan = simulation.Sim.FaultPlan
type simulation_Sim_Hardware = simulation.Sim.Hardware<any>
type simulation_Sim_Invariant = simulation.Sim.Invariant
type simulation_Sim_Node = simulation.Sim.Node
type simulation_Sim_Options = simulation.Sim.Options<any, any>
type simulation_Sim_Report = simulation.Sim.Report
import simulation_Sim_SearchOptions = simulation.Sim.SearchOptions
type simulation_Sim_Services = simulation.Sim.Services
type simulation_Sim_Violation = simulation.Sim.Violation
type simulation_Sim_World = simulation.Sim.World<any, any>
import simulation_TestCloud_Offered = simulation.TestCloud.Offered
import simulation_TokenSet_Input = simulation.TokenSet.Input
import simulation_TokenSet_Output = simulation.TokenSet.Output
type simulation_TransportContract_RawPeer = simulation.TransportContract.RawPeer
import simulation_TransportContract_TransportTest = simulation.TransportContract.TransportTest
import * as store from "distri/store"
import type { Applied as store_Applied } from "distri/store"
import store_Canonical_Canonical = store.Canonical.Canonical
import store_Canonical_Measured = store.Canonical.Measured
import type { Change as store_Change } from "distri/store"
type store_Command_Fields = store.Command.Fields
import store_Command_Update = store.Command.Update
type store_Command_Value = store.Command.Value
import store_CommandCodec_Decoded = store.CommandCodec.Decoded
import store_Compare_TypeName = store.Compare.TypeName
import type { Counted as store_Counted } from "distri/store"
import type { DecodedCursor as store_DecodedCursor } from "distri/store"
import type { Document as store_Document } from "distri/store"
import type { Dropped as store_Dropped } from "distri/store"
import type { Effects as store_Effects } from "distri/store"
import type { Entry as store_Entry } from "distri/store"
import type { Explanation as store_Explanation } from "distri/store"
import type { Fields as store_Fields } from "distri/store"
type store_Filter_Expression = store.Filter.Expression
type store_Filter_Field = store.Filter.Field
import store_Filter_Filter = store.Filter.Filter
import store_Filter_FilterRefused = store.Filter.FilterRefused
import store_Filter_Node = store.Filter.Node
type store_Filter_RangeOperator = store.Filter.RangeOperator
type store_Filter_RangeValue = store.Filter.RangeValue
type store_Filter_Test = store.Filter.Test
type store_Filter_TypeName = store.Filter.TypeName
import store_Json_DecodeOptions = store.Json.DecodeOptions
import store_Json_Decoded = store.Json.Decoded
import store_Json_Form = store.Json.Form
import store_Json_Read = store.Json.Read
import type { OperationRefused as store_OperationRefused } from "distri/store"
import type { Page as store_Page } from "distri/store"
import store_Path_Path = store.Path.Path
import store_Path_PathIssue = store.Path.PathIssue
import store_Path_Segment = store.Path.Segment
import store_Place_Place = store.Place.Place
import store_Place_WatchPosition = store.Place.WatchPosition
import type { Position as store_Position } from "distri/store"
import type { ReadRefused as store_ReadRefused } from "distri/store"
import store_Reader_More = store.Reader.More
import store_Reader_PageRead = store.Reader.PageRead
import store_Reader_ReadOptions = store.Reader.ReadOptions
import store_Reader_Reader = store.Reader.Reader
import type { Refused as store_Refused } from "distri/store"
import type { Resume as store_Resume } from "distri/store"
import store_Snapshot_Decoder = store.Snapshot.Decoder
type store_Snapshot_Header = store.Snapshot.Header
import store_Snapshot_Loaded = store.Snapshot.Loaded
import store_Snapshot_SnapshotRefused = store.Snapshot.SnapshotRefused
import store_Snapshot_Verified = store.Snapshot.Verified
import store_State_Build = store.State.Build
import store_State_Collection = store.State.Collection
import store_State_CollectionOptions = store.State.CollectionOptions
import store_State_Definition = store.State.Definition
import store_State_FailedBuild = store.State.FailedBuild
import store_State_Index = store.State.Index
import store_State_IndexDefinition = store.State.IndexDefinition
import store_State_IndexKey = store.State.IndexKey
import store_State_Remembered = store.State.Remembered
import store_State_RunningBuild = store.State.RunningBuild
import store_State_Session = store.State.Session
import store_State_State = store.State.State
import store_State_Stored = store.State.Stored
import store_State_StoredResult = store.State.StoredResult
import type { Stored as store_Stored } from "distri/store"
import store_Token_Token = store.Token.Token
type store_Tree_Edit = store.Tree.Edit
type store_Tree_Node = store.Tree.Node<any, any>
type store_Tree_RangeComparator = store.Tree.RangeComparator<any>
type store_Tree_Scan = store.Tree.Scan<any, any>
type store_Tree_ScanOptions = store.Tree.ScanOptions<any>
import store_Tree_Tree = store.Tree.Tree
type store_Tree_Within = store.Tree.Within<any>
import type { Updated as store_Updated } from "distri/store"
import type { Value as store_Value } from "distri/store"
import store_WatchFilter_Kind = store.WatchFilter.Kind
import store_WatchFilter_Look = store.WatchFilter.Look
import store_WatchFilter_LookLimits = store.WatchFilter.LookLimits
import store_WatchFilter_ReadLimits = store.WatchFilter.ReadLimits
import store_WatchFilter_ReadResult = store.WatchFilter.ReadResult
import store_WatchFilter_Seen = store.WatchFilter.Seen
import store_WatchFilter_WatchEvent = store.WatchFilter.WatchEvent
import store_WatchFilter_Watcher = store.WatchFilter.Watcher
import store_WatchPosition_Place = store.WatchPosition.Place
import store_WatchPosition_WatchPosition = store.WatchPosition.WatchPosition
import store_Watched_Kind = store.Watched.Kind
import store_Watched_Look = store.Watched.Look
import store_Watched_LookLimits = store.Watched.LookLimits
import store_Watched_ReadLimits = store.Watched.ReadLimits
import store_Watched_ReadResult = store.Watched.ReadResult
import store_Watched_Seen = store.Watched.Seen
import store_Watched_WatchEvent = store.Watched.WatchEvent
import store_Watched_Watcher = store.Watched.Watcher
