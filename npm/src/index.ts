import type { components } from './generated.js'

export { type Client, createClient, type Input, type Operation, type Output } from './client.js'
export type { Change, FollowInput } from './follow.js'
export { type MigrateOptions, migrateRooms, type MigrationFailure, type MigrationProgress, type MigrationResult } from './migrate.js'
export { type CallOptions, type ClientOptions, WeftError } from './request.js'
export { type Credentials, mintToken, type TokenOptions } from './token.js'
export type { ComponentsOf, EntityOf, StateOf } from './typed.js'
export { verifyWebhook, WebhookError, type WebhookEvent, type WebhookRequest } from './webhook.js'

/** The API's types by name, such as `Schemas['Snapshot']`. */
export type Schemas = components['schemas']
