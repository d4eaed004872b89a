//! Makes a new JPEG from the pixels of an upload, so that nothing else of it is kept. Pure.

use std::io::Cursor;

use image::codecs::jpeg::JpegEncoder;
use image::{DynamicImage, ImageDecoder as _, ImageError, ImageReader, Limits, Rgb, RgbImage};

/// Pixels on the longer side of a stored photo.
pub(crate) const SIDE_MAX: u32 = 1_600;
/// A progressive JPEG takes up to 11 bytes for each pixel while it is decoded.
pub(super) const MEGAPIXELS_MAX: u64 = 20;
/// As many pixels with four bytes each; fewer with deeper colours.
const DECODED_BYTES: u64 = MEGAPIXELS_MAX * 4_000_000;
/// What a decoder may take besides, for example for a compressed colour profile.
const DECODER_BYTES: u64 = 16 << 20;
const QUALITY: u8 = 80;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum PhotoError {
    Unreadable,
    TooManyPixels,
}

impl From<ImageError> for PhotoError {
    fn from(error: ImageError) -> Self {
        if matches!(error, ImageError::Limits(_)) { Self::TooManyPixels } else { Self::Unreadable }
    }
}

pub(super) fn reencode(upload: &[u8]) -> Result<Vec<u8>, PhotoError> {
    let mut reader = ImageReader::with_format(Cursor::new(upload), image::guess_format(upload)?);
    let mut limits = Limits::default();
    limits.max_alloc = Some(DECODER_BYTES);
    reader.limits(limits);
    let mut decoder = reader.into_decoder()?;
    let (width, height) = decoder.dimensions();
    if u64::from(width) * u64::from(height) > MEGAPIXELS_MAX * 1_000_000 || decoder.total_bytes() > DECODED_BYTES {
        return Err(PhotoError::TooManyPixels);
    }
    let orientation = decoder.orientation()?;
    let mut photo = DynamicImage::from_decoder(decoder)?;
    if width.max(height) > SIDE_MAX {
        photo = photo.thumbnail(SIDE_MAX, SIDE_MAX);
    }
    photo.apply_orientation(orientation);
    let mut jpeg = Vec::new();
    JpegEncoder::new_with_quality(&mut jpeg, QUALITY).encode_image(&on_white(photo))?;
    Ok(jpeg)
}

/// JPEG has no transparency, and transparent pixels are usually black.
fn on_white(photo: DynamicImage) -> RgbImage {
    if !photo.color().has_alpha() {
        return photo.into_rgb8();
    }
    let pixels = photo.into_rgba8();
    RgbImage::from_fn(pixels.width(), pixels.height(), |x, y| {
        let [colour @ .., alpha] = pixels.get_pixel(x, y).0.map(u16::from);
        Rgb(colour.map(|value| u8::try_from(255 - (255 - value) * alpha / 255).expect("it is at most 255")))
    })
}

#[cfg(test)]
mod tests {
    use image::{GenericImageView as _, ImageFormat};

    use super::*;

    fn encoded(photo: &DynamicImage, format: ImageFormat) -> Vec<u8> {
        let mut bytes = Cursor::new(Vec::new());
        photo.write_to(&mut bytes, format).unwrap();
        bytes.into_inner()
    }

    fn size(jpeg: &[u8]) -> (u32, u32) {
        image::load_from_memory_with_format(jpeg, ImageFormat::Jpeg).unwrap().dimensions()
    }

    #[test]
    fn transparent_pixels_become_white() {
        let stored = reencode(&encoded(&DynamicImage::new_rgba8(8, 8), ImageFormat::Png)).unwrap();
        assert_eq!(image::load_from_memory(&stored).unwrap().get_pixel(0, 0).0, [255; 4]);
    }

    #[test]
    fn a_photo_is_turned_upright_and_loses_all_but_its_pixels() {
        let plain = encoded(&DynamicImage::new_rgb8(32, 16), ImageFormat::Jpeg);
        // Orientation 6: a quarter turn.
        let exif = b"\xff\xe1\0\x28Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0secret";
        let stored = reencode(&[&plain[..2], exif, &plain[2..], b"secret"].concat()).unwrap();
        assert_eq!(size(&stored), (16, 32));
        let text = String::from_utf8_lossy(&stored);
        assert!(!text.contains("secret") && !text.contains("Exif"));
    }

    #[test]
    fn a_long_photo_is_scaled_down() {
        assert_eq!(
            size(&reencode(&encoded(&DynamicImage::new_rgba16(6_400, 1), ImageFormat::Png)).unwrap()),
            (1_600, 1)
        );
    }

    #[test]
    fn too_many_pixels_are_refused_by_the_header_and_other_files_by_their_content() {
        let mut jpeg = encoded(&DynamicImage::new_rgb8(8, 8), ImageFormat::Jpeg);
        let frame = jpeg.windows(2).position(|marker| marker == b"\xff\xc0").unwrap();
        jpeg[frame + 5..frame + 9].fill(0x3e);
        assert_eq!(reencode(&jpeg), Err(PhotoError::TooManyPixels));
        for upload in [&b"<svg onload='x'/>"[..], b"GIF89a", &jpeg[..20]] {
            assert_eq!(reencode(upload), Err(PhotoError::Unreadable));
        }
    }
}
