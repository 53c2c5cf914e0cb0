//! Names the instructions that encryption, hashing and coding use on this processor.
//!
//! The libraries do not tell, so this repeats their choices.

use chunk::erasure::Kernel;
use commands::doctor::Finding;

const PORTABLE: &str = "portable code";

/// For AES-GCM, CRC-32 and BLAKE3.
#[cfg(target_arch = "x86_64")]
fn choices() -> [&'static str; 3] {
    let clmul = is_x86_feature_detected!("pclmulqdq");
    let wide = is_x86_feature_detected!("vpclmulqdq") && is_x86_feature_detected!("avx2");
    let pick = |all: &[(bool, &'static str)]| all.iter().find(|it| it.0).map_or(PORTABLE, |it| it.1);
    [
        pick(&[
            (wide && is_x86_feature_detected!("vaes"), "VAES"),
            (clmul && is_x86_feature_detected!("aes"), "AES-NI"),
        ]),
        pick(&[(wide, "VPCLMULQDQ"), (clmul && is_x86_feature_detected!("sse4.1"), "PCLMULQDQ")]),
        pick(&[
            (is_x86_feature_detected!("avx512f") && is_x86_feature_detected!("avx512vl"), "AVX-512"),
            (is_x86_feature_detected!("avx2"), "AVX2"),
            (is_x86_feature_detected!("sse4.1"), "SSE4.1"),
            (true, "SSE2"),
        ]),
    ]
}

#[cfg(target_arch = "aarch64")]
fn choices() -> [&'static str; 3] {
    use std::arch::is_aarch64_feature_detected as has;
    [
        if has!("aes") { "ARMv8 AES" } else { PORTABLE },
        if has!("crc") { "ARMv8 CRC" } else { PORTABLE },
        "NEON",
    ]
}

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
fn choices() -> [&'static str; 3] {
    [PORTABLE; 3]
}

/// A node works on any processor, so this check never fails.
pub(super) fn check() -> Finding {
    Finding::good("processor", describe(choices(), Kernel::best()))
}

fn describe([cipher, crc, hash]: [&str; 3], erasure: Kernel) -> String {
    let erasure = match erasure {
        Kernel::Gfni => "GFNI",
        Kernel::Avx2 => "AVX2",
        Kernel::Scalar => PORTABLE,
    };
    let text =
        format!("AES-GCM by {cipher}, CRC-32 by {crc}, BLAKE3 by {hash}, the erasure code by {erasure}");
    match [cipher, crc, hash, erasure].contains(&PORTABLE) {
        true => format!(
            "{text}; portable code is several times slower: in a virtual machine, pass the host's processor through"
        ),
        false => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slow_kernel_gets_advice() {
        let fast = "AES-GCM by AES-NI, CRC-32 by PCLMULQDQ, BLAKE3 by AVX2, the erasure code by AVX2";
        assert_eq!(describe(["AES-NI", "PCLMULQDQ", "AVX2"], Kernel::Avx2), fast);
        assert!(
            describe([PORTABLE, "PCLMULQDQ", "SSE2"], Kernel::Avx2)
                .ends_with("pass the host's processor through")
        );
    }
}
