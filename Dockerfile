# The same files as in the image of `make release`. Go cross-compiles, so another architecture needs no emulator:
#   docker buildx build --platform linux/amd64,linux/arm64 --build-arg VERSION=v0.1.0 -t IMAGE --push .
FROM --platform=$BUILDPLATFORM golang:1.26.8 AS build
ARG TARGETARCH
ARG VERSION=devel
ARG REPOSITORY
WORKDIR /src
COPY . .
RUN make image-files ARCH="$TARGETARCH" VERSION="$VERSION" REPOSITORY="$REPOSITORY"

FROM scratch
COPY --from=build /src/bin/image /
ENTRYPOINT ["/allod-agent"]
