// Writes the types of the API client from the OpenAPI description of the weft program.

import { rename, writeFile } from 'node:fs/promises'
import openapiTS, { astToString } from 'openapi-typescript'
import { start } from './weft'

const weft = await start(['--dev', '--store', 'memory'], () => {})
const types = astToString(await openapiTS(new URL('/v1/openapi.json', weft.apiUrl), { defaultNonNullable: false }))
weft.stop()
const draft = `server/openapi.${process.pid}.tmp` // a linter may be reading the file
await writeFile(draft, types)
await rename(draft, 'server/openapi.d.ts')
