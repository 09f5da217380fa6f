// The browser module takes the location out of a photo's file. integration/editor has the tests with pictures that a browser shows.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { withoutLocation } from '../files/location'

const bytes = (...parts: (string | number[] | Buffer)[]) =>
  Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'latin1') : Buffer.from(part))))
const cleaned = async (file: Buffer) => Buffer.from(await (await withoutLocation(new Blob([new Uint8Array(file)]))).arrayBuffer())

/** As long as three fractions. */
const latitude = 'latitude of Lisbon 38 42'
const xmp = '<x:xmpmeta><rdf:RDF xmlns:exif="x">\n<exif:GPSLatitude>Lisbon</exif:GPSLatitude></rdf:RDF></x:xmpmeta>'
const onlyOrientation = bytes('MM\0*', [0, 0, 0, 8, 0, 1, 1, 0x12, 0, 3, 0, 0, 0, 1, 0, 6, 0, 0, 0, 0, 0, 0])

/** Returns Exif data with the orientation 6 and a latitude. */
function exif(order: 'II' | 'MM'): Buffer {
  const short = (value: number) => (order === 'II' ? [value & 255, value >> 8] : [value >> 8, value & 255])
  const long = (value: number) => (order === 'II' ? [...short(value), 0, 0] : [0, 0, ...short(value)])
  const entry = (tag: number, type: number, count: number, value: number[]) => [...short(tag), ...short(type), ...long(count), ...value]
  const first = bytes(short(2), entry(0x112, 3, 1, [...short(6), 0, 0]), entry(0x8825, 4, 1, long(38)), long(0))
  return bytes(order, short(42), long(8), first, short(1), entry(2, 5, 3, long(56)), long(0), latitude)
}

const segment = (marker: number, data: Buffer) => bytes([0xff, marker, (data.length + 2) >> 8, (data.length + 2) & 255], data)
const colors = bytes(segment(0xe0, bytes('JFIF\0')), segment(0xe2, bytes('ICC_PROFILE\0')))
const scan = bytes(segment(0xda, bytes('scan')), [1, 0xff, 0, 0xe1, 0xff, 0xd0, 2])
const jpeg = (...metadata: Buffer[]) => bytes([0xff, 0xd8], ...metadata, colors, scan, scan, [0xff, 0xd9])

/** The end of a gzip stream has the same checksum as a PNG's chunk. */
const chunk = (type: string, data: Buffer) =>
  bytes([0, 0, 0, data.length], type, data, gzipSync(bytes(type, data)).subarray(-8, -4).reverse())
const png = (...metadata: Buffer[]) =>
  bytes('\x89PNG\r\n\x1a\n', chunk('tEXt', bytes('diagram\0source')), chunk('IDAT', bytes('pixels')), ...metadata, chunk('IEND', bytes()))

for (const order of ['II', 'MM'] as const) {
  await test(`a JPEG keeps only its picture, its colours and its orientation, in the byte order ${order}`, async () => {
    const notes = [
      segment(0xe1, bytes('http://ns.adobe.com/xap/1.0/\0', xmp)),
      segment(0xed, bytes('Photoshop Lisbon')),
      segment(0xfe, bytes('Lisbon')),
    ]
    const photo = bytes(jpeg(segment(0xe1, bytes('Exif\0\0', exif(order))), ...notes), 'a video of Lisbon')
    assert.deepEqual(await cleaned(photo), jpeg(segment(0xe1, bytes('Exif\0\0', onlyOrientation))))
  })

  await test(`a PNG keeps its orientation and its other texts, in the byte order ${order}`, async () => {
    const photo = png(
      chunk('eXIf', exif(order)),
      chunk('iTXt', bytes('XML:com.adobe.xmp\0', xmp)),
      chunk('zTXt', bytes('Raw profile type exif\0Lisbon')),
    )
    assert.deepEqual(await cleaned(photo), png(chunk('eXIf', onlyOrientation)))
  })

  await test(`any other format keeps its length and its orientation, in the byte order ${order}`, async () => {
    const start = bytes('RIFF....WEBP\x80\xff pixels EXIF....')
    const photo = bytes(start, exif(order), 'XMP ....', xmp, 'pixels')
    const result = await cleaned(photo)
    const upToGps = start.length + 38
    assert.deepEqual(
      [result.length, result.subarray(0, upToGps), result.includes('Lisbon')],
      [photo.length, photo.subarray(0, upToGps), false],
    )
  })
}

await test('a file without metadata stays as it is, and one that is cut short anywhere loses its location too', async () => {
  for (const file of [jpeg(), png(), bytes('GIF89a II*\0 MM\0*'), bytes()]) assert.deepEqual(await cleaned(file), file)
  for (const photo of [jpeg(segment(0xe1, bytes('Exif\0\0', exif('II')))), png(chunk('eXIf', exif('MM'))), exif('MM')]) {
    for (let length = 0; length < photo.length; length++)
      assert.ok(!(await cleaned(photo.subarray(0, length))).includes('Lisbon'), String(length))
  }
})
