// Scales a photo down before its upload. A canvas keeps the orientation, and no metadata, so the location goes too.

/** A smaller file is not worth the loss of quality. */
const leastBytes = 200_000
const quality = 0.8

/** The chunks that mark an animation come before the first pixels. */
const headBytes = 65_536

type Format = 'jpeg' | 'other'

/** Returns nothing for what a canvas would spoil, such as an animation or a vector image, and for what is no image. */
function stillFormatOf(head: string): Format | undefined {
  if (head.startsWith('\xff\xd8\xff')) return 'jpeg'
  if (head.startsWith('\x89PNG')) return head.split('IDAT', 1)[0]!.includes('acTL') ? undefined : 'other'
  if (head.startsWith('WEBP', 8)) return head.startsWith('VP8X', 12) && head.charCodeAt(20) & 2 ? undefined : 'other'
  if (head.startsWith('ftyp', 4)) return /avis|msf1/.test(head.slice(8, 64)) ? undefined : 'other'
  return head.startsWith('BM') ? 'other' : undefined
}

/** Reports whether a PNG is the screenshot of a whole page, whose text would become unreadable. Its header begins with its two sides. */
async function isLongScreenshot(png: Blob): Promise<boolean> {
  const header = new DataView(await png.slice(16, 24).arrayBuffer())
  const sides = [header.getUint32(0), header.getUint32(4)]
  return Math.max(...sides) > 3 * Math.min(...sides)
}

function isOpaque(context: OffscreenCanvasRenderingContext2D): boolean {
  const { data } = context.getImageData(0, 0, context.canvas.width, context.canvas.height)
  for (let alpha = 3; alpha < data.length; alpha += 4) if (data[alpha] !== 255) return false
  return true
}

async function redrawn(blob: Blob, format: Format, maxSide: number): Promise<Blob> {
  const bitmap = await createImageBitmap(blob)
  const scale = Math.min(1, maxSide / Math.max(bitmap.width, bitmap.height))
  const canvas = new OffscreenCanvas(Math.ceil(bitmap.width * scale - 1e-6), Math.ceil(bitmap.height * scale - 1e-6))
  const context = canvas.getContext('2d')!
  context.imageSmoothingQuality = 'high'
  context.drawImage(bitmap, 0, 0, canvas.width, canvas.height)
  bitmap.close()
  return canvas.convertToBlob({ type: format === 'jpeg' || isOpaque(context) ? 'image/jpeg' : 'image/png', quality })
}

/** Returns a photo whose longer side has at most `maxSide` pixels. Any other file stays as it is, as does a photo that the browser fails to draw. */
export async function scaledDown(blob: Blob, maxSide: number): Promise<Blob> {
  if (blob.size < leastBytes) return blob
  try {
    const head = Array.from(new Uint8Array(await blob.slice(0, headBytes).arrayBuffer()), (byte) => String.fromCharCode(byte)).join('')
    const format = stillFormatOf(head)
    const isPng = head.startsWith('\x89PNG')
    if (!format || (isPng && (await isLongScreenshot(blob)))) return blob
    const scaled = await redrawn(blob, format, maxSide)
    // A drawing may be smaller in its own format. A PNG or a transparent picture is rarely a camera's, so it has no location to drop.
    const isDrawing = isPng || scaled.type === 'image/png'
    return isDrawing && scaled.size >= blob.size ? blob : scaled
  } catch {
    return blob
  }
}

export function checkPhotoSide(call: string, maxPhotoSide: unknown): void {
  if (maxPhotoSide === undefined || (Number.isInteger(maxPhotoSide) && (maxPhotoSide as number) > 0)) return
  throw new TypeError(`weft: ${call}() needs maxPhotoSide as a number of pixels, such as 1600`)
}
