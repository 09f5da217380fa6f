// Removes the place where a photo was taken from its file. No pixel changes, and the orientation and the colours stay.
import { Exif, exifWith } from './exif.js'

type Bytes = Uint8Array<ArrayBuffer>

/** Has one character for each byte, and the right one for ASCII. */
const textOf = (bytes: Uint8Array) => new TextDecoder('latin1').decode(bytes)
const bytesOf = (text: string) => new TextEncoder().encode(text)

const markers = { app0: 0xe0, app1: 0xe1, app15: 0xef, comment: 0xfe, endOfImage: 0xd9 }

/** The application segments that a JPEG's colours depend on. */
const colorSegment = /^(JFIF\0|ICC_PROFILE\0|Adobe)/

/** Returns the next marker that begins a segment or ends the image. Inside a scan, 0xff is followed by 0 or by a restart marker. */
function nextMarker(bytes: Bytes, from: number): number {
  for (let at = bytes.indexOf(0xff, from); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
    const marker = bytes[at + 1] ?? 0
    if (marker >= 0xc0 && marker < 0xff && (marker < 0xd0 || marker > 0xd8)) return at
  }
  return bytes.length
}

/** Cameras also name the place in notes of their own, and in a video or a second picture after the end. So only the picture stays. */
function jpegParts(bytes: Bytes): Bytes[] {
  const parts: Bytes[] = []
  let kept = 0
  let at = nextMarker(bytes, 2)
  while (at + 4 <= bytes.length && bytes[at + 1] !== markers.endOfImage) {
    const marker = bytes[at + 1]!
    const end = at + 2 + bytes[at + 2]! * 256 + bytes[at + 3]!
    const name = textOf(bytes.subarray(at + 4, at + 16))
    const isMetadata = marker === markers.comment || (marker >= markers.app0 && marker <= markers.app15 && !colorSegment.test(name))
    if (isMetadata) {
      parts.push(bytes.subarray(kept, at))
      kept = end
      const orientation = name.startsWith('Exif\0') && new Exif(bytes.subarray(at + 10, end)).orientation
      const exif = orientation ? [...bytesOf('Exif\0\0'), ...exifWith(orientation)] : undefined
      if (exif) parts.push(Uint8Array.of(0xff, markers.app1, 0, exif.length + 2, ...exif))
    }
    at = nextMarker(bytes, end)
  }
  return [...parts, bytes.subarray(kept, at + 2)]
}

function crc32(bytes: Uint8Array): number {
  let crc = ~0
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0)
  }
  return ~crc >>> 0
}

function pngChunk(type: string, data: number[]): Bytes {
  const chunk = Uint8Array.of(0, 0, 0, data.length, ...bytesOf(type), ...data, 0, 0, 0, 0)
  new DataView(chunk.buffer).setUint32(chunk.length - 4, crc32(chunk.subarray(4, -4)))
  return chunk
}

/** A chunk's type and the start of its data, if it has a photo's metadata. Other texts stay, such as the source of a diagram. */
const metadataChunk = /^(eXIf|zXIf|caBX|(tEXt|zTXt|iTXt)(XML:com\.adobe\.xmp|Raw profile type|exif:|xmp:))/

function pngParts(bytes: Bytes): Bytes[] {
  const view = new DataView(bytes.buffer)
  const parts: Bytes[] = []
  let kept = 0
  let at = 8
  while (at + 12 <= bytes.length) {
    const end = at + 12 + view.getUint32(at)
    const name = textOf(bytes.subarray(at + 4, at + 32))
    if (metadataChunk.test(name)) {
      parts.push(bytes.subarray(kept, at))
      kept = end
      const orientation = name.startsWith('eXIf') && new Exif(bytes.subarray(at + 8, end)).orientation
      if (orientation) parts.push(pngChunk('eXIf', exifWith(orientation)))
    }
    at = end
  }
  return [...parts, bytes.subarray(kept)]
}

/** Formats such as WebP, HEIC, AVIF and TIFF hold Exif and XMP uncompressed, and point to them by offsets. So they are blanked in place. */
function blankInPlace(bytes: Bytes): boolean {
  const text = textOf(bytes)
  let hasChanged = false
  for (const { index = 0 } of text.matchAll(/II\*\0|MM\0\*/g)) if (new Exif(bytes.subarray(index)).blankLocation()) hasChanged = true
  for (const { index = 0, 0: xmp } of text.matchAll(/<rdf:RDF\b.*?<\/rdf:RDF>/gs)) {
    bytes.fill(0x20, index, index + xmp.length)
    hasChanged = true
  }
  return hasChanged
}

/** Returns the parts of the file without its location, or nothing if the file can stay as it is. */
function partsOf(bytes: Bytes): Bytes[] | undefined {
  const isJpeg = bytes[0] === 0xff && bytes[1] === 0xd8
  const isPng = textOf(bytes.subarray(1, 4)) === 'PNG'
  if (!isJpeg && !isPng) return blankInPlace(bytes) ? [bytes] : undefined
  const parts = isJpeg ? jpegParts(bytes) : pngParts(bytes)
  return parts[0]!.length < bytes.length ? parts : undefined
}

/** It does not reject. A file that cannot be read is returned, and then cannot be uploaded either. */
export async function withoutLocation(blob: Blob): Promise<Blob> {
  if (blob.type.startsWith('image/svg')) return blob
  const buffer = await blob.arrayBuffer().catch(() => undefined)
  const parts = buffer && partsOf(new Uint8Array(buffer))
  if (!parts) return blob
  const { type } = blob
  return 'name' in blob ? new File(parts, String(blob.name), { type }) : new Blob(parts, { type })
}
