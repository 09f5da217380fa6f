// Keeps images in a folder. They are never changed or deleted, because the history refers to them. All boards share the folder,
// so a copy of a board keeps its images. A user needs an image's random id to read it, and learns that id only from a board.

import { randomUUID } from 'node:crypto'
import { link, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Hono } from 'hono'
import type { InRoom } from './app'

export const maxImageBytes = 10 << 20

/** The editor names an image with a UUID. */
const route = '/images/:id{[0-9a-f-]{36}}'

/** Tells the type from the first bytes, whatever the sender claims. SVG is left out because it can hold scripts. */
function imageType(bytes: Buffer): string | undefined {
  const start = bytes.toString('latin1', 0, 12)
  if (start.startsWith('\x89PNG\r\n\x1a\n')) return 'image/png'
  if (start.startsWith('\xff\xd8\xff')) return 'image/jpeg'
  if (/^GIF8[79]a/.test(start)) return 'image/gif'
  if (/^RIFF.{4}WEBP/s.test(start)) return 'image/webp'
}

const hasCode = (error: unknown, code: string) => (error as NodeJS.ErrnoException).code === code

export function images(dir: string) {
  return new Hono<InRoom>()
    .put(route, async (c) => {
      const bytes = Buffer.from(await c.req.arrayBuffer())
      if (!imageType(bytes)) return c.text('An image must be a PNG, JPEG, GIF or WebP.', 415)
      const file = join(dir, c.req.param('id'))
      const draft = join(dir, `${randomUUID()}.tmp`)
      await mkdir(dir, { recursive: true })
      try {
        await writeFile(draft, bytes, { flush: true })
        await link(draft, file) // appears whole, and replaces nothing
      } catch (error) {
        if (!hasCode(error, 'EEXIST')) throw error
        if (!bytes.equals(await readFile(file))) return c.text('Another image has this name.', 409)
      } finally {
        await rm(draft, { force: true })
      }
      return c.body(null, 204)
    })
    .get(route, async (c) => {
      try {
        const id = c.req.param('id')
        const bytes = await readFile(join(dir, id)).catch(() => readFile(join(dir, c.var.room, id))) // release 0.4 had a folder for each board
        return c.body(bytes, 200, { 'Content-Type': imageType(bytes) ?? 'application/octet-stream', 'Cache-Control': 'private, max-age=86400, immutable' })
      } catch (error) {
        if (hasCode(error, 'ENOENT')) return c.text('There is no such image.', 404)
        throw error
      }
    })
}
