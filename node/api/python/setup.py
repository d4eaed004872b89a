"""Makes the modules `kvarter.v1` from the protos, which a source distribution carries along."""

import shutil
from importlib.resources import files
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

HERE = Path(__file__).resolve().parent
PROTOS = HERE / "proto" if (HERE / "proto").is_dir() else HERE.parent / "proto"
PLUGINS = ("python", "grpc_python", "mypy", "mypy_grpc")

if not PROTOS.is_dir():
    raise SystemExit(f"{PROTOS} is missing: install from Kvarter's repository, or copy all of node/api")


class BuildWithProtos(build_py):
    def run(self) -> None:
        from grpc_tools import protoc

        super().run()
        # An editable installation reads the source, so they have to be there.
        output = HERE if self.editable_mode else self.build_lib
        names = [str(proto) for proto in sorted(PROTOS.rglob("*.proto"))]
        includes = [f"-I{PROTOS}", f"-I{files('grpc_tools') / '_proto'}"]
        outputs = [f"--{plugin}_out={'quiet:' if 'mypy' in plugin else ''}{output}" for plugin in PLUGINS]
        if protoc.main(["protoc", *includes, *outputs, *names]) != 0:
            raise RuntimeError("the protos do not compile")


class SdistWithProtos(sdist):
    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        shutil.copytree(PROTOS, Path(base_dir) / "proto", dirs_exist_ok=True)


setup(cmdclass={"build_py": BuildWithProtos, "sdist": SdistWithProtos})
