// A program that speaks the protocol itself, in somebody's name and in any role.
import WebSocket from 'ws'
import type { Patch } from '../app'
import { token } from '../site'
import type { Frame } from '../socket'
import type { Story } from '../story'
import { until } from '../wait'
import type { Writer } from './verdict'

const json = JSON.stringify

/** Opens a socket, which sends `first` and then answers frames, until the message with this id is acknowledged. */
export async function script(story: Story, { name, role }: Writer, messageId: string, first: object, answer?: (frame: Frame) => object | false) {
  const { room, node } = story.backend
  const query = new URLSearchParams({ roomId: room, clientId: `script-${story.serial()}`, token: token(room, true, name, role) })
  const socket = new WebSocket(`${story.site.socketURL(node)}?${query.toString()}`)
  let outcome = ''
  socket.on('open', () => socket.send(json(first)))
  socket.on('error', (error) => (outcome ||= error.message))
  socket.on('close', (code, reason) => (outcome ||= `closed with ${code} ${reason.toString()}`))
  socket.on('message', (text: Buffer) => {
    story.trace(`the script gets ${text.toString()}`)
    const frame = JSON.parse(text.toString()) as Frame
    const reply = answer?.(frame)
    if (reply) socket.send(json(reply))
    if (frame.messageId === messageId) outcome ||= 'acknowledged'
  })
  try {
    await until('the script gets an answer', () => outcome !== '')
    if (outcome !== 'acknowledged') throw new Error(`the script's socket: ${outcome}`)
  } finally {
    socket.terminate()
  }
}

/** Reconnects with a timestamp, and sends a patch as the answer to a resync. */
export function claim(story: Story, writer: Writer, lastTimestamp: number, patch?: Patch) {
  const answer = { type: 'patch', messageId: 'script-resync-1', documentPatches: patch && [patch], ephemeralPatches: [{}] }
  return script(story, writer, answer.messageId, { type: 'reconnect', protocolVersion: 2, lastTimestamp }, ({ type }) => type === 'synced' && answer)
}
