// Prepares a photo for its upload. A canvas keeps the orientation, and no metadata.
import { withoutLocation } from './location.js'

/** A smaller file is not worth the loss of quality. */
const minBytes = 200_000
const quality = 0.8

/** The chunks that mark an animation come before the first pixels. */
const headBytes = 65_536

type Format = 'jpeg' | 'other'

/** Returns nothing for what a canvas would damage, such as an animation or a vector image, and for what is no image. */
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

type Context = CanvasRenderingContext2D | OffscreenCanvasRenderingContext2D

function isOpaque(context: Context): boolean {
  const { data } = context.getImageData(0, 0, context.canvas.width, context.canvas.height)
  for (let alpha = 3; alpha < data.length; alpha += 4) if (data[alpha] !== 255) return false
  return true
}

/** Draws an image at its scaled size, and returns the type that its file must get. */
function draw(context: Context, image: ImageBitmap | HTMLImageElement, format: Format, maxSide: number): string {
  const { canvas } = context
  const scale = Math.min(1, maxSide / Math.max(image.width, image.height))
  canvas.width = Math.ceil(image.width * scale - 1e-6)
  canvas.height = Math.ceil(image.height * scale - 1e-6)
  context.imageSmoothingQuality = 'high'
  context.drawImage(image, 0, 0, canvas.width, canvas.height)
  return format === 'jpeg' || isOpaque(context) ? 'image/jpeg' : 'image/png'
}

/* eslint-disable compat/compat, tscompat/tscompat -- where this throws, as in Safari before 16.4, redrawInPage takes over */
/** Redraws an image off screen, which blocks the page less. */
async function redrawOffscreen(blob: Blob, format: Format, maxSide: number): Promise<Blob> {
  const context = new OffscreenCanvas(1, 1).getContext('2d')!
  const bitmap = await createImageBitmap(blob)
  const type = draw(context, bitmap, format, maxSide)
  bitmap.close()
  return context.canvas.convertToBlob({ type, quality })
}
/* eslint-enable compat/compat, tscompat/tscompat */

async function redrawInPage(blob: Blob, format: Format, maxSide: number): Promise<Blob> {
  const canvas = document.createElement('canvas')
  const image = new Image()
  try {
    await new Promise((resolve, reject) => {
      image.onload = resolve
      image.onerror = reject
      image.src = URL.createObjectURL(blob)
    })
    const type = draw(canvas.getContext('2d')!, image, format, maxSide)
    return await new Promise((resolve, reject) =>
      canvas.toBlob((scaled) => (scaled ? resolve(scaled) : reject(new Error('the canvas has no image'))), type, quality),
    )
  } finally {
    URL.revokeObjectURL(image.src)
    canvas.width = 0 // Safari limits the memory of all canvases together, and frees it late.
  }
}

/** Returns a photo whose longer side has at most `maxSide` pixels. Any other file stays as it is, as does a photo that the browser fails to draw. */
async function scaleDown(blob: Blob, maxSide: number): Promise<Blob> {
  if (blob.size < minBytes) return blob
  try {
    const head = Array.from(new Uint8Array(await blob.slice(0, headBytes).arrayBuffer()), (byte) => String.fromCharCode(byte)).join('')
    const format = stillFormatOf(head)
    const isPng = head.startsWith('\x89PNG')
    if (!format || (isPng && (await isLongScreenshot(blob)))) return blob
    const scaled = await redrawOffscreen(blob, format, maxSide).catch(() => redrawInPage(blob, format, maxSide))
    // A drawing may be smaller in its own format.
    const isDrawing = isPng || scaled.type === 'image/png'
    return isDrawing && scaled.size >= blob.size ? blob : scaled
  } catch {
    return blob
  }
}

/** Returns a photo without its location, and scaled down to `maxSide` if that is given. It does not reject. */
export async function preparePhoto(blob: Blob, maxSide?: number): Promise<Blob> {
  return withoutLocation(maxSide ? await scaleDown(blob, maxSide) : blob)
}

export function validatePhotoSide(call: string, maxPhotoSide: unknown): void {
  if (maxPhotoSide === undefined || (Number.isInteger(maxPhotoSide) && (maxPhotoSide as number) > 0)) return
  throw new TypeError(`weft: ${call}() needs maxPhotoSide as a number of pixels, such as 1600`)
}
