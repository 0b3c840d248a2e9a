@echo off
rem Runs Nightjar from a source checkout on Windows, like ./nightjar: finds a JDK, rebuilds if the sources have changed,
rem and starts the server, or the client after `ctl`. Paths stay out of parenthesized blocks, where a `)` would end the block.
setlocal DisableDelayedExpansion
set "root=%~dp0"
set "build=%root%.build\windows"
set "options=%root%packaging\tree\lib"

set "first_run="
set "jdk="
if defined JAVA_HOME call :try_jdk "%JAVA_HOME%"
for %%j in (javac.exe) do if not "%%~$PATH:j"=="" call :try_jdk "%%~dp$PATH:j.."
for %%v in ("Eclipse Adoptium" Java Microsoft Zulu "Amazon Corretto" BellSoft) do call :try_jdks_in "%ProgramFiles%\%%~v"
call :try_jdks_in "%USERPROFILE%\.jdks"
if defined jdk goto found
echo nightjar: JDK 25 or later is required. Set JAVA_HOME, or install one: 1>&2
echo   winget install EclipseAdoptium.Temurin.25.JDK 1>&2
exit /b 1

:found
if "%~1"=="install" goto install
pushd "%root%"
call :prepare
set "result=%errorlevel%"
popd
if not "%result%"=="0" exit /b 1
set /p current=<"%build%\current"

if "%~1"=="build" exit /b 0
if "%~1"=="ctl" goto client
if "%~1"=="snapshot" goto subcommand
if "%~1"=="help" goto subcommand
if not "%~1"=="" goto server
echo nightjar: serving on localhost:2379, with a console at http://localhost:2379/console/. Stop with Ctrl-C. 1>&2
set first_run=--data-dir="%root%data"
goto server

:subcommand
if "%~1 %~2"=="snapshot save" goto client
if "%~1 %~2"=="help ctl" goto client
if "%~1 %~2 %~3"=="help snapshot save" goto client

:server
set "strict="
if "%major%"=="25" set "strict=-XX:-IgnoreUnrecognizedVMOptions"
"%jdk%\bin\java.exe" "@%options%\common.options" "@%options%\server.options" %strict% %NIGHTJAR_JAVA_OPTS% -cp "%build%\%current%\server.jar" dev.nightjar.launcher.Main %first_run% %*
exit /b %errorlevel%

:client
"%jdk%\bin\java.exe" "@%options%\common.options" "@%options%\client.options" -cp "%build%\%current%\ctl.jar" dev.nightjar.ctl.Ctl %*
exit /b %errorlevel%

:install
pushd "%root%"
set "libraries="
for /d %%m in (libraries\*) do call :add_library %%~nxm
call :maven -pl "%libraries:~1%" -am %*
set "result=%errorlevel%"
popd
exit /b %result%

:add_library
if exist "libraries\%1\pom.xml" set "libraries=%libraries%,libraries/%1"
exit /b 0

:try_jdks_in
if not exist "%~1" exit /b 0
pushd "%~1"
for /d %%j in (*) do call :try_jdk "%%~fj"
popd
exit /b 0

rem Sets jdk to its argument if that is the first suitable one.
:try_jdk
if defined jdk exit /b 0
if not exist "%~1\bin\javac.exe" exit /b 0
if not exist "%~1\release" exit /b 0
set "major=0"
for /f "usebackq tokens=1,2 delims==" %%a in ("%~1\release") do if "%%a"=="JAVA_VERSION" set major=%%b
set major=%major:"=%
for /f "delims=." %%a in ("%major%") do set "major=%%a"
if %major% geq 25 set "jdk=%~f1"
exit /b 0

rem Builds unless the sources match their copy from the last build. Each build gets its own directory, because Windows
rem locks the jars of a running server.
:prepare
if not exist .build\windows\current goto lock
set /p current=<.build\windows\current
set "changed="
for %%d in (build-support common server libraries tools) do call :find_changes %%d .build\windows\%current%\%%d /s /i
call :find_changes .\pom.xml .build\windows\%current%\
if not defined changed exit /b 0

:lock
if not exist .build\windows mkdir .build\windows
set "next="
call :rebuild 9>.build\windows\lock
if defined next exit /b %errorlevel%
echo nightjar: another process is building, or .build is not writable. Try again when it has finished. 1>&2
exit /b 1

:rebuild
set "next=%random%-%random%"
mkdir .build\windows\%next%
if errorlevel 1 exit /b 1
echo \target\>.build\windows\excluded
echo \src\test\>>.build\windows\excluded
for %%d in (build-support common server libraries tools) do xcopy %%d .build\windows\%next%\%%d /s /i /exclude:.build\windows\excluded >nul
xcopy .\pom.xml .build\windows\%next%\ >nul
call :maven -Pdist -Dmaven.javadoc.skip=true -pl server/launcher,tools/ctl -am clean package
if errorlevel 1 exit /b 1
copy server\launcher\target\dist\nightjar-launcher.jar .build\windows\%next%\server.jar >nul
if errorlevel 1 exit /b 1
copy tools\ctl\target\dist\nightjar-ctl.jar .build\windows\%next%\ctl.jar >nul
if errorlevel 1 exit /b 1
>.build\windows\current echo %next%
for /d %%b in (.build\windows\*) do if not "%%~nxb"=="%next%" rmdir /s /q %%b 2>nul
exit /b 0

rem Sets changed if xcopy lists a file that is newer than its copy.
:find_changes
for /f "delims=" %%f in ('xcopy %* /d /l /y /exclude:.build\windows\excluded') do if exist "%%f" set "changed=true"
exit /b 0

:maven
echo nightjar: building; this takes about a minute 1>&2
setlocal
set "JAVA_HOME=%jdk%"
call .\mvnw.cmd -B --threads 1C -Dmaven.test.skip=true %* 1>&2
exit /b %errorlevel%
