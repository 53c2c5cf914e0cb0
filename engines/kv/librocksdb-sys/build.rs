//! Compiles RocksDB. Its headers cost more than its code, so the files are compiled together in a few large units, which
//! takes a third of the time.

use std::env::var;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

/// One unit for each core, within these bounds. Each repeats the headers, and larger ones would take too much memory.
const UNIT_COUNTS: (u64, u64) = (4, 10);

/// Parts that `kv` does not use. The linker drops the functions of the C API that refer to them, or names what is missing.
const UNUSED: [&str; 24] = [
    "db/db_impl/db_impl_follower",
    "db/repair",
    "env/fs_on_demand",
    "table/external_table",
    "table/sst_file_dumper",
    "test_util/transaction",
    "tools/",
    "utilities/agg_merge/",
    "utilities/backup/",
    "utilities/blob_db/",
    "utilities/cache_dump",
    "utilities/checkpoint/",
    "utilities/copy_engine/",
    "utilities/env_mirror",
    "utilities/option_change_migration/",
    "utilities/persistent_cache/",
    "utilities/secondary_index/",
    "utilities/simulator_cache/",
    "utilities/sorted_run_builder/",
    "utilities/transactions/lock/",
    "utilities/transactions/optimistic",
    "utilities/transactions/pessimistic",
    "utilities/transactions/transaction",
    "utilities/transactions/write",
];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-changed=upstream/Cargo.lock");
    println!("cargo::rerun-if-env-changed=ROCKSDB_SOURCE");
    if let Err(reason) = build() {
        println!("cargo::error=RocksDB cannot be compiled: {reason}");
    }
}

fn build() -> Result<(), String> {
    if var("CARGO_CFG_TARGET_OS").as_deref() != Ok("linux") {
        return Err("this system is not supported yet".into());
    }
    let source = match var("ROCKSDB_SOURCE") {
        Ok(directory) => PathBuf::from(directory),
        Err(_) => fetch()?,
    };
    let root = source.join("rocksdb");
    let out = PathBuf::from(var("OUT_DIR").map_err(|e| e.to_string())?);
    let units = write_units(&source, &out).map_err(|e| format!("{}: {e}", source.display()))?;

    let mut compiler = cc::Build::new();
    compiler.cpp(true).warnings(false).flag("-w").std("c++20").flag("-include").flag("cstdint");
    // The library is linked statically, so its functions may be inlined into each other.
    compiler.flag_if_supported("-fno-semantic-interposition");
    compiler.includes([root.join("include"), root, source.clone()]);
    for name in [
        "NDEBUG",
        // Nothing reads the per-thread counters.
        "NPERF_CONTEXT",
        "NIOSTATS_CONTEXT",
        "HAVE_ALIGNED_NEW",
        "HAVE_UINT128_EXTENSION",
        "OS_LINUX",
        "ROCKSDB_PLATFORM_POSIX",
        "ROCKSDB_LIB_IO_POSIX",
        "ROCKSDB_SCHED_GETCPU_PRESENT",
        "ROCKSDB_AUXV_GETAUXVAL_PRESENT",
        "ROCKSDB_FALLOCATE_PRESENT",
        "ROCKSDB_RANGESYNC_PRESENT",
    ] {
        compiler.define(name, "1");
    }
    if var("CARGO_FEATURE_LZ4").is_ok() {
        compiler.define("LZ4", "1").includes(var("DEP_LZ4_INCLUDE"));
    }
    compiler.flags(processor_flags());
    compiler.file(source.join("build_version.cc")).files(units);
    compiler.try_compile("rocksdb").map_err(|e| e.to_string())
}

/// Asks cargo for the source, which is fetched when it is not there yet, and checked against the lock file.
fn fetch() -> Result<PathBuf, String> {
    let cargo = var("CARGO").map_err(|e| e.to_string())?;
    let output = Command::new(cargo)
        .args(["metadata", "--format-version", "1", "--locked"])
        .current_dir("upstream")
        .output()
        .map_err(|e| format!("cargo cannot be started: {e}"))?;
    let answer = String::from_utf8_lossy(&output.stdout);
    let manifest = concat!("/librocksdb-sys-", env!("CARGO_PKG_VERSION"), "/Cargo.toml\"");
    let found = answer.find(manifest).and_then(|end| Some((answer[..end].rfind('"')?, end)));
    let Some((begin, end)) = found else {
        return Err(format!(
            "its source cannot be fetched: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ));
    };
    Ok(PathBuf::from(format!("{}{}", &answer[begin + 1..end], manifest.trim_end_matches("/Cargo.toml\""))))
}

/// Writes files that include those of the library, about as many bytes in each.
fn write_units(source: &Path, out: &Path) -> io::Result<Vec<PathBuf>> {
    let list = fs::read_to_string(source.join("rocksdb_lib_sources.txt"))?;
    let mut files = Vec::new();
    for name in
        list.lines().map(str::trim).filter(|name| !name.is_empty() && *name != "util/build_version.cc")
    {
        if !UNUSED.iter().any(|part| name.starts_with(part)) {
            files.push((name, fs::metadata(source.join("rocksdb").join(name))?.len()));
        }
    }
    let total: u64 = files.iter().map(|(_, size)| size).sum();
    let cores: u64 = var("NUM_JOBS").ok().and_then(|jobs| jobs.parse().ok()).unwrap_or(1);
    let count = cores.clamp(UNIT_COUNTS.0, UNIT_COUNTS.1);
    let mut units = vec![String::new(); count as usize];
    let mut before = 0;
    for (name, size) in files {
        units[(before * count / total) as usize] += &format!("#include \"{name}\"\n");
        before += size;
    }
    let write = |(number, text): (usize, &String)| {
        let path = out.join(format!("unit{number}.cc"));
        fs::write(&path, text).map(|()| path)
    };
    units.iter().enumerate().map(write).collect()
}

/// What the processor must have, as RocksDB's own build asks for it.
fn processor_flags() -> Vec<&'static str> {
    let features = var("CARGO_CFG_TARGET_FEATURE").unwrap_or_default();
    let has = |name: &str| features.split(',').any(|feature| feature == name);
    match var("CARGO_CFG_TARGET_ARCH").as_deref() {
        Ok("x86_64") => [
            ("sse4.2", "-msse4.2"),
            ("avx2", "-mavx2"),
            ("bmi1", "-mbmi"),
            ("lzcnt", "-mlzcnt"),
            ("pclmulqdq", "-mpclmul"),
        ]
        .into_iter()
        .filter_map(|(feature, flag)| has(feature).then_some(flag))
        .collect(),
        Ok("aarch64") if has("crc") && has("aes") => vec!["-march=armv8-a+crc+aes+crypto"],
        _ => Vec::new(),
    }
}
